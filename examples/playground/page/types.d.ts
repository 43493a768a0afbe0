// What model/view.hpp writes. Replicas are counted from 0, and times are simulated milliseconds.

interface Law { name: string; words: string; source: string }

interface Catalog {
  scenarios: { name: string; bug: number }[];
  bugs: { name: string; consequence: string }[];  // Bug 1 is the first.
  laws: Law[];
  linkBytesMax: number;
}

interface Entry { term: number; label: string; state: "memory" | "durable" | "committed" }

interface Replica {
  role: "follower" | "pre-candidate" | "candidate" | "leader" | "learner" | "outside" | "down";
  term: number;
  vote: number | null;
  x: number | null;
  member: boolean;
  changing: boolean;  // A request to add or remove it is open.
  slow: boolean;
  timeout: number;  // Until its election timer fires.
  log: { base: number; entries: Entry[] };  // A snapshot replaces all up to the base.
}

interface Message {
  id: number;
  from: number;
  to: number;
  kind: string;
  name: string;
  text: string;
  source: string;
  left: number;
  heldUntil: number;
  arrival: number;
}

interface Line { time: number; text: string; source: string }

interface View {
  scenario: number;
  founders: number;
  bug: number;
  time: number;
  horizon: number;
  atLimit: boolean;
  caption: { number: number; count: number; text: string } | null;
  leader: number | null;
  replicas: Replica[];
  cut: number[];  // 14 is the link between the replicas 1 and 4.
  messages: Message[];
  events: Line[];
  details: Line[];
  checks: number[];  // For each law of the catalog, and then for all others.
  failure: { law: Law; detail: string; replica: number } | null;
}

// The page's own.

interface Choice { label: string; run: () => void; primary?: boolean; disabled?: boolean }

// Emscripten's.

interface Wasm {
  ccall(name: string, result: "string" | "boolean" | null, types: string[], values: (string | number)[]): any;
}
declare function createModel(): Promise<Wasm>;
