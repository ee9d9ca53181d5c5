// @ts-nocheck
// The commands that the page offers, each as [words, line of the shell], what is shown in its place if that differs,
// and the question that is asked first.
import { holds } from './motion.js'

const pairs = [
  'color blue', 'city Rome', 'greeting hello', 'color green', 'city Oslo', 'greeting bonjour', 'color red', 'city Lima', 'greeting hola',
]

const isRunning = member => member.state === 'running'
const isFault = link => link.cut || link.delay_ms || link.loss || link.bits_per_second // a hold is ended in motion.js

// changing returns the offer of a command that changes the cluster. Outside a playground, one click is not enough for that.
const changing = (frame, words, line, question) => [words, line, line, frame.playground ? '' : `This cluster is not a playground. ${question}`]

// general returns the commands that are of use now, for the row of buttons.
export function general(frame) {
  const leader = frame.members.find(m => m.role === 'leader' && isRunning(m) && m.reachable)
  const down = frame.members.find(m => ['killed', 'stopped'].includes(m.state))
  const broken = frame.links.some(isFault) || frame.members.some(m => m.state === 'paused')
  const lastPut = frame.commands.map(c => pairs.findIndex(pair => c.text === `put ${pair}`)).findLast(i => i >= 0) ?? -1
  return [ // what comes and goes is at the end, so that no button moves under the mouse
    frame.playground && (!frame.lesson || frame.lesson.done) && ['Lessons', 'learn'],
    changing(frame, 'Put a key', `put ${pairs[(lastPut + 1) % pairs.length]}`, 'Write this key, and replace the value that it may have?'),
    frame.load ? ['Stop the load', 'load stop'] : !holds(frame) && changing(frame, 'Start a load', 'load 1000', 'Run 1,000 operations per second on keys below load/, until you stop them?'),
    !frame.status_only && ['Why?', 'why'],
    ...frame.playground ? [
      leader && ['Kill the leader', `kill ${leader.name}`],
      down && [`Start ${down.name}`, `start ${down.name}`],
      broken && ['Repair', 'heal'],
    ] : [],
  ].filter(Boolean)
}

export function ofMember(frame, name) {
  const member = frame.members.find(m => m.name === name)
  const details = [['Details', `status ${name}`], ...frame.status_only ? [] : [['Log', `log ${name}`]]]
  const transfer = changing(frame, ...member.role === 'leader' ? ['Hand over leadership', 'transfer'] : ['Make it the leader', `transfer ${name}`],
    'Change its leader? Writes wait meanwhile.')
  if (!frame.playground) return isRunning(member) ? [transfer, ...details] : details
  switch (member.state) {
    case 'running': return [
      ['Kill', `kill ${name}`], ['Stop cleanly', `stop ${name}`], ['Pause', `pause ${name}`], ['Isolate', `isolate ${name}`],
      holds(frame) && member.role !== 'leader' ? ['Start an election', `elect ${name}`] : transfer,
      frame.links.some(l => isFault(l) && (l.from === name || l.to === name)) && ['Repair', `heal ${name}`], ...details].filter(Boolean)
    case 'starting': case 'silent': return [['Kill', `kill ${name}`], ...details]
    case 'paused': return [['Resume', `resume ${name}`], ['Kill', `kill ${name}`]]
    case 'failed': return [['Repair and start', `heal ${name}; start ${name}`]]
    case 'wiped': return [['Remove it from the cluster', `remove ${name}`]]
    case 'removed': return [['Add it again', `add ${name}`]]
    default: return [['Start', `start ${name}`]]
  }
}

export function ofLink(frame, a, b) {
  const both = frame.links.filter(l => l.from === a && l.to === b || l.from === b && l.to === a)
  return [
    ...ofHeld(frame, a, b), ...ofHeld(frame, b, a),
    both.some(isFault) && ['Repair', `heal ${a} ${b}`],
    ['Cut', `cut ${a} ${b}`], [`Cut ${a} to ${b} only`, `cut ${a} ${b} -one-way`], ['Slow down', `delay ${a} ${b} 100ms`],
    ['Limit the bandwidth', `throttle ${a} ${b} 256kbit/s`], ['Lose messages', `drop ${a} ${b} 30`],
    both.some(l => l.held) ? ['Release messages', `release ${a} ${b}`] : ['Hold messages', `hold ${a} ${b}`],
  ].filter(Boolean)
}

// ofHeld returns the commands for the oldest messages that wait from one member to another.
export function ofHeld(frame, from, to) {
  const [first, ...others] = frame.held.filter(m => m.from === from && m.to === to)
  if (!first) return []
  return [
    [`Deliver to ${to}: ${first.text}`, `deliver ${first.id}`], ['Discard it', `discard ${first.id}`],
    ...others.slice(0, 3).map(m => [`Deliver first: ${m.text}`, `deliver ${m.id}`]),
  ]
}
