// @ts-nocheck
// The connection to the server: frames come in, commands go out.
import { maxSilence, request } from './host.js'

class Refused extends Error {}

async function call(path, options = {}) {
  const response = await request(path, options)
  if (response.status === 401) throw new Refused('Open the whole link that kv printed last, or type web for it.')
  if (!response.ok) throw new Refused(await response.text())
  return response
}

// readLines passes each line of JSON in a response to take, as it comes.
async function readLines(response, take) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader()
  for (let rest = ''; ;) {
    const { value, done } = await reader.read()
    if (done) return
    const lines = (rest + value).split('\n')
    rest = lines.pop()
    for (const line of lines) if (line) take(JSON.parse(line))
  }
}

// listen passes each frame to onFrame, for as long as the page is open. onLost gets the reason whenever the
// connection is lost; listen then tries again.
export async function listen(onFrame, onLost) {
  for (;;) {
    const connection = new AbortController()
    let timer
    const expectFrame = () => {
      clearTimeout(timer)
      if (maxSilence) timer = setTimeout(() => connection.abort(), maxSilence)
    }
    try {
      expectFrame()
      await readLines(await call('/live', { signal: connection.signal }), frame => {
        expectFrame()
        onFrame(frame)
      })
      throw new Error('end of stream')
    } catch (error) {
      console.error(error)
      onLost(error instanceof Refused ? error.message : 'No connection to kv. Trying again…')
    }
    clearTimeout(timer)
    await new Promise(resolve => setTimeout(resolve, 1000))
  }
}

const post = (path, request, signal) => call(path, { method: 'POST', body: JSON.stringify(request), signal })

// run runs a line of the shell, and passes the parts of its answer to onReply. The last part has the exit code.
export async function run(line, columns, abort, onReply) {
  let failure = 'The connection to kv was lost. The command may have been carried out.'
  try {
    await readLines(await post('/run', { line, columns }, abort), reply => {
      if ('code' in reply) failure = ''
      onReply(reply)
    })
  } catch (error) {
    if (error instanceof Refused) failure = error.message
    else if (failure && abort.aborted) failure = 'Canceled. The command may have been carried out.'
  }
  if (failure) onReply({ output: failure, code: 1 })
}

// signal tells a running command to cancel, or answers its question with yes or no. It reports whether kv got that.
export const signal = (id, word) => post(`/run/${id}/${word}`, {}, maxSilence ? AbortSignal.timeout(maxSilence) : undefined).then(() => true, error => error instanceof Refused)

// values returns the own values of a key, by member.
export const values = async (key, members) => (await post('/values', { key, members })).json()

// complete returns the words that may follow the beginning of a line.
export const complete = async line => (await post('/complete', { line })).json()

// lessons returns the chapters of the course.
export const lessons = async () => (await call('/lessons')).json()

// browse passes each line of the answer to a query of the browser of keys to take. It returns why the answer is not
// complete, '' if it is.
export async function browse(query, abort, take) {
  let failure = ''
  try {
    await readLines(await post('/browse', query, abort), line => 'error' in line ? failure = line.error : take(line))
  } catch (error) {
    failure = abort.aborted ? 'Canceled.' : error instanceof Refused ? error.message : 'No connection to kv.'
  }
  return failure
}
