// node-redis as its users call it; see redis_py.py.
const assert = require('assert');
const { createClient, createCluster } = require('redis');
const { version } = require('redis/package.json');

async function use(client) {
    assert.equal(await client.set('{node}a', '\0\r\n'), 'OK');
    assert.equal(await client.get('{node}a'), '\0\r\n');
    assert.equal(await client.get('{node}nothing'), null);
    assert.equal(await client.set('{node}a', 1, { NX: true }), null);
    assert.equal(await client.set('{node}n', 41, { EX: 100 }), 'OK');
    assert.equal(await client.incr('{node}n'), 42);
    assert((await client.ttl('{node}n')) > 0);
    assert.equal(await client.del('{node}n'), 1);
    // What is asked at once is sent as a pipeline.
    const replies = await Promise.all([...Array(100).keys()].map((i) => client.set(`{node}${i}`, i)));
    assert(replies.every((reply) => reply === 'OK'));
    assert.deepEqual(await client.mGet(['{node}1', '{node}nothing']), ['1', null]);
    assert.deepEqual(await client.multi().set('{node}t', 1).incr('{node}t').exec(), ['OK', 2]);
}

async function plain(leader, follower) {
    for (const RESP of [2, 3]) {
        const client = await createClient({ RESP, name: 'tester', socket: { port: leader } }).connect();
        await use(client);
        assert.equal(await client.clientGetName(), 'tester');
        assert.match(await client.info(), /\r\nrole:master\r\n/);
        assert.equal((await client.configGet('maxmemory')).maxmemory, '0');
        assert.equal((await client.hello(RESP)).proto, RESP);
    }
    const other = await createClient({ socket: { port: follower } }).connect();
    assert.equal(await other.get('{node}1'), '1');
    await assert.rejects(other.set('{node}1', 2), /MOVED/);
    console.log(version);
}

function connect(ports, options) {
    const rootNodes = ports.map((port) => ({ socket: { host: '127.0.0.1', port } }));
    return createCluster({ rootNodes, ...options }).on('error', () => {});
}

async function cluster(...ports) {
    for (const RESP of [2, 3]) {
        const client = await connect(ports, { RESP }).connect();
        await use(client);
        const reader = await connect(ports, { RESP, useReplicas: true }).connect();
        assert.equal(reader.replicas.length, ports.length - 1);
        for (let i = 0; i < 10; ++i) assert.equal(await reader.get('{node}1'), '1');
    }
}

function connectForGood(ports) {
    return connect(ports, { topologyRefreshOnReconnectionAttemptStrategy: 200 }).connect();
}

async function failover(key, ...ports) {
    const client = await connectForGood(ports);
    let over = null, errors = 0, pause = 0, last = Date.now();
    while (!over) {
        try {
            await client.incr(key);
            over = await client.get('over');
            pause = Math.max(pause, Date.now() - last);
            last = Date.now();
        } catch {
            ++errors;
        }
        await new Promise((resolve) => setTimeout(resolve, 20));
    }
    console.log(`${(pause / 1000).toFixed(1)} s, ${errors} errors`);
}

const guarded = require('fs').readFileSync(`${__dirname}/guarded.lua`, 'utf8');
const release = "return redis.call('get', KEYS[1]) == ARGV[1] and redis.call('del', KEYS[1])";
const keys = ['{n}lock', '{n}locked', '{n}locked witness', '{n}writer'];

async function locks(key, ...ports) {
    const client = await connectForGood(ports);
    const sha = await client.scriptLoad(release);
    for (let over = null, round = 0; !over; ++round) {
        await new Promise((resolve) => setTimeout(resolve, 20));
        const token = `${key} ${round}`;
        let own; // WATCH belongs to a connection, which must not be made anew behind its back.
        try {
            if (!(await client.set('{n}lock', token, { PX: 2000, NX: true }))) continue;
            await client.eval(guarded, { keys, arguments: [token, `${Number(await client.get('{n}locked')) + 1}`] });
            await client.evalSha(sha, { keys: ['{n}lock'], arguments: [token] });
            const { host, port } = client.masters[0];
            own = await createClient({ socket: { host, port, reconnectStrategy: false } }).on('error', () => {}).connect();
            await own.watch('{n}watched');
            const value = Number(await own.get('{n}watched'));
            await own.multi().set('{n}watched', value + 1).incr('{n}watched witness').incr(key).exec();
            over = await client.get('over');
        } catch (error) {
            console.log(error.message);
        }
        if (own?.isOpen) own.destroy();
    }
}

const [mode, ...words] = process.argv.slice(2);
({ plain, cluster, failover, locks })[mode](...words).then(
    () => process.exit(0),
    (error) => {
        console.log(error);
        process.exit(1);
    }
);
