-- Writes a counter under a lock, and increments its witness. The lock may have expired, and a client may repeat the call.
local lock, counter, witness, last_writer = unpack(KEYS)
local token, value = unpack(ARGV)
if redis.call('get', lock) == token and redis.call('getset', last_writer, token) ~= token then
    redis.call('set', counter, value)
    redis.call('incr', witness)
end
