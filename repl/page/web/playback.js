// @ts-nocheck
// The recent frames, and how the cluster looked at a moment. A message takes less than a millisecond, but is shown
// for longer; so what a message causes is shown late, when the message has arrived on the page. All times are those
// of the server, in ms.

export const hop = 600 // ms that a message is on its way on the page
export const delay = 2 * hop // after which everything that happened is shown, even an election

const most = 600 // frames: two minutes at five a second
const busy = 20 // writes a second above which single messages are not shown

const frames = []
const arrivals = new Map() // "n1 n2" to when the latest request from n1 arrives at n2
const repeated = new Map() // "n1 n2" to when the latest heartbeat or pre-vote that is shown was sent
const indexes = new Map() // "n1 n2" to the index in the latest append, or response to one
let messages = 0

// add keeps a frame, and decides when its messages and its state are shown.
export function add(frame) {
  const last = frames.at(-1)
  if (frame.time < last?.time) forget() // the server's clock was set back, or this is another server
  frame.busy = frame.writes > busy
  frame.repaired = last && faults(frame) < faults(last) ? last.time : last?.repaired ?? 0 // earlier news is out of date
  frame.due = Math.max(frame.time, Math.min(last?.due ?? 0, frame.time + 2 * delay))
  const voting = frame.flow.some(m => m.kind === 'vote')
  const flow = frame.flow.filter(m => isShown(m, frame, voting)).sort((a, b) => a.response - b.response)
  frame.messages = []
  for (const m of flow.filter(isVote)) send(m, frame)
  frame.due = Math.max(frame.due, ...frame.messages.map(m => m.sent + hop))
  for (const m of flow.filter(m => !isVote(m))) send(m, frame)
  const delivered = frame.messages.filter(m => m.was_held && m.count)
  if (last?.delivered?.sent > frame.time - hop) delivered.unshift(last.delivered) // one command may deliver in two frames
  if (frame.links.some(l => l.held)) frame.delivered = delivered.findLast(m => m.kind !== 'heartbeat') ?? delivered.at(-1) ?? last?.delivered
  frames.push(frame)
  if (frames.length > most) frames.shift()
  synchronize(frame.time)
}

const faults = frame => frame.members.filter(m => m.state !== 'running').length + frame.links.filter(l => l.cut).length

function forget() {
  frames.length = 0
  arrivals.clear()
  repeated.clear()
  indexes.clear()
  offset = undefined
}

const isVote = m => m.kind === 'vote' && !m.was_held // a held one and its response are in different frames

function isShown(m, frame, voting) {
  const link = `${m.from} ${m.to}`
  if (m.was_held) return true
  switch (m.kind) {
    case 'append': { // an idle leader repeats its commit index
      const isNew = m.entries > 0 || m.index !== indexes.get(link)
      indexes.set(link, m.index)
      return isNew && !frame.busy
    }
    case 'vote': case 'snapshot': case 'timeout-now': return true
    case 'heartbeat': case 'pre-vote':
      if (m.response && m.kind === 'heartbeat' || frame.busy || voting || frame.time - repeated.get(link) < 3000) return false
      repeated.set(link, frame.time)
  }
  return !frame.busy
}

// send adds a message to those of a frame. A response leaves when the request has arrived.
function send(m, frame) {
  const link = frame.links.find(l => l.from === m.from && l.to === m.to)
  const sent = Math.max(frame.due, m.response ? arrivals.get(`${m.to} ${m.from}`) ?? 0 : 0)
  const arrives = sent + Math.max(hop, link?.delay_ms ?? 0)
  if (!m.response) arrivals.set(`${m.from} ${m.to}`, arrives)
  const reach = link?.cut ? 0.5 : m.lost >= m.count ? 0.65 : 1 // how far it gets
  frame.messages.push({ ...m, id: ++messages, sent, arrives, reach })
}

// onTheWay returns the messages that are between two members at a time.
export function onTheWay(time) {
  const all = []
  for (let i = frames.length - 1; i >= 0 && frames[i].time > time - 10_000; i--) {
    for (const m of frames[i].messages) if (m.sent <= time && time < m.arrives) all.push(m)
  }
  return all
}

export const latest = () => frames.at(-1)
const frameAt = time => frames.findLast(f => f.due <= time) ?? frames[0]

// lastDelivered returns the last message that has left a hold at a time.
export const lastDelivered = time => frames.findLast(f => f.time <= time && !(f.delivered?.sent > time))?.delivered

// view returns the frame of a time, with roles and logs as the messages that have arrived explain them.
export function view(time) {
  const frame = frameAt(time)
  if (frame.status_only) return frame
  const requests = onTheWay(time).concat(onTheWay(time - hop)).filter(m => isVote(m) && !m.response)
  const isHeld = frame.links.some(l => l.held) // each message is shown by itself, and so is its effect
  const members = frame.members.map(member => {
    const before = hops => {
      const earlier = frameAt(time - hops * hop)
      return frame.busy || earlier.busy ? member : earlier.members.find(m => m.name === member.name) ?? member
    }
    const leads = member.role === 'leader'
    const log = leads && !isHeld || member.state === 'wiped' ? member : before(1)
    const known = before(isHeld ? 1 : leads ? 2 : 3) // a follower learns last what is committed
    const commit = Math.min(log.last, known.commit), applied = Math.min(log.last, known.applied)
    const { own } = known.own?.bytes === member.own?.bytes ? known : member // unless another key was selected since
    const shown = { ...member, last: log.last, log: log.log, commit, applied, own }
    if (isHeld && member.facts && known.facts) return { ...shown, role: known.role, term: known.term, facts: known.facts }
    const request = requests.find(m => m.from === member.name && m.term >= member.term)
    return request && member.state === 'running' && !leads ? { ...shown, role: 'candidate', term: request.term } : shown
  })
  const sent = new Set(frameAt(time - hop).held.map(m => m.id))
  return { ...frame, members, held: frame.held.filter(m => sent.has(m.id)), waiting: frame.held.length }
}

// writesSince returns the time and the writes a second of each frame.
export const writesSince = time => frames.filter(f => f.time >= time).map(f => [f.time, f.writes])

// The moment that is shown: now or, if the person has chosen one, an earlier one.
let offset // from this page's clock to the server's
let chosen // {time, at}: the time was chosen when this page's clock was at; undefined for now
let playing = false

// synchronize learns the server's clock from the frame that took the least time.
function synchronize(time) {
  const latest = time - performance.now()
  offset = Math.max(latest, (offset ?? latest) - 1) // 1 ms less each time, as clocks drift
}

export const isEmpty = () => frames.length === 0
export const isPast = () => chosen !== undefined
export const isPlaying = () => playing
export const now = () => performance.now() + offset
export const oldest = () => frames[0].time

export function moment() {
  if (!chosen) return now()
  return playing ? Math.min(now(), chosen.time + performance.now() - chosen.at) : chosen.time
}

// show chooses a moment; now or later means that the page is live again.
export function show(time, play = false) {
  playing = play
  chosen = time >= now() ? undefined : { time: Math.max(time, oldest()), at: performance.now() }
}
