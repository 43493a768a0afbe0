// ioredis as its users call it; see redis_py.py.
const assert = require('assert');
const Redis = require('ioredis');
const { version } = require('ioredis/package.json');

async function use(client) {
    assert.equal(await client.ping(), 'PONG');
    assert.equal(await client.set('{io}a', Buffer.from([0, 13, 10, 255])), 'OK');
    assert.deepEqual(await client.getBuffer('{io}a'), Buffer.from([0, 13, 10, 255]));
    assert.equal(await client.get('{io}nothing'), null);
    assert.equal(await client.set('{io}a', 1, 'NX'), null);
    assert.equal(await client.set('{io}n', 41, 'EX', 100), 'OK');
    assert.equal(await client.incr('{io}n'), 42);
    assert((await client.ttl('{io}n')) > 0);
    assert.equal(await client.del('{io}n'), 1);
    const pipeline = client.pipeline();
    for (let i = 0; i < 100; ++i) pipeline.set(`{io}${i}`, i);
    for (const [error, reply] of await pipeline.exec()) assert.equal(error ?? reply, 'OK');
    assert.deepEqual(await client.mget('{io}1', '{io}nothing'), ['1', null]);
    assert.deepEqual(await client.multi().set('{io}t', 1).incr('{io}t').exec(), [[null, 'OK'], [null, 2]]);
}

async function plain(leader, follower) {
    const client = new Redis({ port: leader, connectionName: 'tester' });
    await use(client);
    assert.equal(await client.client('GETNAME'), 'tester');
    assert.match(await client.info(), /\r\nrole:master\r\n/);
    const other = new Redis(follower);
    assert.equal(await other.get('{io}1'), '1');
    await assert.rejects(other.set('{io}1', 2), /MOVED/);
    console.log(version);
}

function connect(ports, options) {
    return new Redis.Cluster(ports.map((port) => ({ host: '127.0.0.1', port })), options);
}

async function cluster(...ports) {
    const client = connect(ports);
    await use(client);
    assert.equal(client.nodes('slave').length, ports.length - 1);
    const named = (list) => Object.fromEntries(list.flatMap((name, i) => (i % 2 ? [] : [[name, list[i + 1]]])));
    const shards = (await client.cluster('SHARDS')).map(named);
    assert.deepEqual(shards.map((shard) => shard.slots), [[0, 16383]]);
    const nodes = shards[0].nodes.map(named);
    assert.deepEqual(nodes.map((node) => node.port).sort(), [...ports].sort());
    const masters = nodes.filter((node) => node.role === 'master');
    assert.deepEqual(masters.map((node) => node.port), [client.nodes('master')[0].options.port]);
    const reader = connect(ports, { scaleReads: 'slave' });
    for (let i = 0; i < 10; ++i) assert.equal(await reader.get('{io}1'), '1');
}

async function failover(key, ...ports) {
    const client = connect(ports);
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
    const client = connect(ports);
    client.defineCommand('release', { numberOfKeys: 1, lua: release });
    for (let over = null, round = 0; !over; ++round) {
        await new Promise((resolve) => setTimeout(resolve, 20));
        const token = `${key} ${round}`;
        let own; // WATCH belongs to a connection, which must not be made anew behind its back.
        try {
            if (!(await client.set('{n}lock', token, 'PX', 2000, 'NX'))) continue;
            await client.eval(guarded, 4, ...keys, token, Number(await client.get('{n}locked')) + 1);
            await client.release('{n}lock', token);
            const [[, , [host, port]]] = await client.cluster('SLOTS');
            own = new Redis({ host, port, retryStrategy: null }).on('error', () => {});
            await own.watch('{n}watched');
            const value = Number(await own.get('{n}watched'));
            await own.multi().set('{n}watched', value + 1).incr('{n}watched witness').incr(key).exec();
            over = await client.get('over');
        } catch (error) {
            console.log(error.message);
        }
        own?.disconnect();
    }
}

async function follower(key, port) {
    const client = new Redis(port);
    client.defineCommand('add', { numberOfKeys: 1, lua: "return redis.call('incr', KEYS[1])" });
    for (let count = 0; !(await client.get('over')); count += 3) {
        assert.deepEqual(await Promise.all([client.incr(key), client.add(key)]), [count + 1, count + 2]);
        await client.watch(key);
        assert.deepEqual(await client.multi().incr(key).exec(), [[null, count + 3]]);
    }
}

const [mode, ...words] = process.argv.slice(2);
({ plain, cluster, failover, locks, follower })[mode](...words).then(
    () => process.exit(0),
    (error) => {
        console.log(error);
        process.exit(1);
    }
);
