const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { createInterface } = require('node:readline');

// Starts a broker. Resolves to its address and a function that stops it.
async function startSkiff() {
  const broker = spawn('skiff', ['server', '--port', '0', '--print-bootstrap', '--exit-with-parent'], { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(broker, 'spawn');
  const ended = once(broker, 'exit');
  const stop = async () => {
    broker.kill();
    await ended;
  };
  for await (const bootstrap of createInterface({ input: broker.stdout })) return { bootstrap, stop };
  throw new Error('skiff has not started: see its log on stderr');
}

module.exports = { startSkiff };
