-- The script for wrk. Its arguments are the body of a POST, and then optionally a kind of retry header, "sequence" or "key",
-- with 8 characters that are new in each run. The figures are printed as the last line.

-- wrk does not tell a script which connection it serves, so the clients take turns. If a client's request overtook its
-- previous request, the service would refuse the previous request, and the run would be repeated.
local CLIENTS = 10000

local function number_requests(run)
    wrk.headers["Client-Id"] = run .. "%08d\r\nSequence-Number: %d" -- A table would not keep the order of two headers.
    local template = wrk.format()
    local count = -2 -- wrk only checks the first request, and does not send it.

    function request()
        count = count + 1
        return template:format(count % CLIENTS, math.floor(count / CLIENTS) + 1)
    end
end

-- The keys are as long as a UUID.
local function key_requests(run)
    wrk.headers["Idempotency-Key"] = run .. "%028d"
    local template = wrk.format()
    local count = 0

    function request()
        count = count + 1
        return template:format(count)
    end
end

function init(arguments)
    if arguments[1] then
        wrk.method, wrk.body, wrk.headers["Content-Type"] = "POST", arguments[1], "application/json"
    end
    if arguments[2] == "sequence" then
        number_requests(arguments[3])
    elseif arguments[2] == "key" then
        key_requests(arguments[3])
    end
end

function done(summary, latency)
    print(string.format('{"per s": %f, "p50 ms": %f, "p99 ms": %f, "refusals": %d, "responses": %d}',
        summary.requests / summary.duration * 1e6, latency:percentile(50) / 1e3, latency:percentile(99) / 1e3,
        summary.errors.status, summary.requests))
end
