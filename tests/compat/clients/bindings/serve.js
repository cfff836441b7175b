// What the programs for Node.js share: the requests and answers of python/binding_adapter.py.
'use strict'

const { Console } = require('node:console')
const { createInterface } = require('node:readline')

const ERR_FAIL = -196 // librdkafka's code for an error that has no other

// Cut from a longer buffer: an ordinary empty one has no memory, and both bindings send it as null.
const bufferOf = (text) => (text === null ? null : Buffer.from(` ${text}`, 'latin1').subarray(1))
const textOf = (buffer) => buffer?.toString('latin1') ?? null
const errorOf = (error) => ({ code: Number.isInteger(error.code) ? error.code : ERR_FAIL, text: error.message })

async function answer(calls, request) {
  try {
    return { result: await calls[request.call](request) }
  } catch (error) {
    return { error: errorOf(error) }
  }
}

function serve(calls) {
  globalThis.console = new Console(process.stderr) // stdout is for answers, and a library may log
  createInterface({ input: process.stdin })
    .on('line', async (line) => process.stdout.write(`${JSON.stringify(await answer(calls, JSON.parse(line)))}\n`))
    .on('close', () => process.kill(process.pid, 'SIGKILL')) // exit() would wait for the threads of clients that are still open
}

module.exports = { bufferOf, errorOf, serve, textOf }
