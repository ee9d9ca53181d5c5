// The commands that the page offers.
import { grouped } from './dom.js'
import { holds, isRunning, leaderOf, linkOf } from './frame.js'

/** @import { Frame, Member } from './frame.js' */
/** @import { Link, Message } from './types.js' */
/** @import { Offer } from './controls.js' */

const pairs = ['city Lima', 'pet dog', 'city Oslo', 'pet fish', 'city Rome', 'pet cat']

/**
 * A hold is no fault: motion.js ends it.
 * @param {Link} link
 */
const isFault = link => Boolean(link.cut || link.delay_ms || link.loss || link.bits_per_second)

/** @type {(words: string, command: string) => Offer} */
const offer = (words, command) => ({ words, command })

/**
 * Returns the offer of a command that changes the cluster. Outside a playground, one click is not enough for that.
 * @type {(frame: Frame, words: string, command: string, question: string) => Offer}
 */
const changing = (frame, words, command, question) => ({
  words,
  command,
  question: frame.playground ? '' : `This cluster is not a playground. ${question}`,
})

/**
 * Returns an offer, which is disabled unless its command can work.
 * @type {(canWork: boolean, offer: Offer) => Offer}
 */
export const onlyIf = (canWork, offer) => (canWork ? offer : { ...offer, command: '', shown: offer.command })

/** @param {Member} member */
const needsRepair = ({ state, fault }) => state === 'failed' || fault === 'broken disk' || fault === 'full disk'

/** @param {Member} member */
const startOf = member => `${needsRepair(member) ? `heal ${member.name}; ` : ''}start ${member.name}`

/** @param {Frame} frame */
function ofWrite(frame) {
  const last = frame.commands.map(c => pairs.findIndex(pair => c.text === `put ${pair}`)).findLast(i => i >= 0) ?? -1
  const question = 'Write this key, and replace the value that it may have?'
  return changing(frame, 'Write a key', `put ${pairs[(last + 1) % pairs.length]}`, question)
}

/**
 * Returns the commands beside the command line. Each keeps its place, so that no button moves under the mouse.
 * @param {Frame} frame
 * @returns {Offer[]}
 */
export function general(frame) {
  if (!frame.playground)
    return [ofWrite(frame), offer('Health', 'health'), ...(frame.status_only ? [] : [offer('Why?', 'why')])]
  const leader = leaderOf(frame)
  const down = frame.members.find(m => ['killed', 'stopped'].includes(m.state))
  const isBroken = frame.links.some(isFault) || frame.members.some(m => m.state === 'paused')
  return [
    ofWrite(frame),
    {
      words: 'Kill the leader',
      command: leader ? `kill ${leader.name}` : '',
      shown: `kill ${leader?.name ?? ''}`.trim(),
    },
    offer('Why?', 'why'),
    down && !isBroken ? offer(`Start ${down.name}`, startOf(down)) : offer('Repair', 'heal'),
  ]
}

/**
 * @param {Frame} frame
 * @param {number} loadRate Operations a second.
 * @returns {Offer}
 */
export function ofLoad(frame, loadRate) {
  if (frame.load) return { ...offer('Stop the load', 'load stop'), isQuiet: true }
  const question = `Run ${grouped(loadRate)} operations per second on keys below load/, until you stop them?`
  const command = `load ${loadRate}`
  return { ...changing(frame, 'Start a load', holds(frame) ? '' : command, question), shown: command, isQuiet: true }
}

/**
 * Reports whether the heartbeats of the leader reach a member, which then starts no election. In slow motion they pass
 * a link that is held.
 * @param {Frame} frame
 * @param {string} name
 */
function getsHeartbeats(frame, name) {
  const leader = leaderOf(frame)
  if (!leader) return false
  const link = linkOf(frame, leader.name, name)
  return !link?.cut && (!link?.held || frame.slow_motion !== null)
}

/**
 * Returns the offer that makes a member the leader or, if it is the leader, makes another one lead.
 * @param {Frame} frame
 * @param {Member} member
 */
function ofTransfer(frame, member) {
  const leads = member.role === 'leader'
  const words = leads ? 'Hand over' : 'Make it lead'
  const command = leads ? 'transfer' : `transfer ${member.name}`
  if (!frame.playground) return changing(frame, words, command, 'Change its leader? Writes wait meanwhile.')
  const leader = leaderOf(frame)
  const successors = leader?.reachable ? frame.members.filter(m => m !== leader && m.voter && m.reachable) : []
  if (!leads) return onlyIf(successors.includes(member), offer(words, command))
  const [best] = successors.sort((a, b) => b.last - a.last)
  // While messages are held, the client repeats its request. Without a target, the next leader would hand over, too.
  const handOver = offer(words, holds(frame) && best ? `transfer ${best.name}` : command)
  return onlyIf(member === leader && Boolean(best), handOver)
}

/**
 * @param {Frame} frame
 * @param {Member} member
 * @returns {Offer[]}
 */
export function ofMember(frame, member) {
  const { name } = member
  const leads = member.role === 'leader'
  const on = (/** @type {string} */ words, /** @type {string} */ command) => offer(words, `${command} ${name}`)
  const details = [on('Details', 'status'), ...(frame.status_only ? [] : [on('Log', 'log')])]
  const transfer = ofTransfer(frame, member)
  if (!frame.playground) return isRunning(member) ? [transfer, ...details] : details
  const isBroken = frame.links.some(l => isFault(l) && (l.from === name || l.to === name))
  /** @type {(words: string, first: string, question?: string) => Offer} */
  const adding = (words, first, question) =>
    onlyIf(Boolean(leaderOf(frame)), { words, command: `heal ${name}; ${first} ${name} -y; add ${name}`, question })
  switch (member.state) {
    case 'running':
      return [
        on('Kill', 'kill'),
        on('Stop', 'stop'),
        on('Pause', 'pause'),
        isBroken ? on('Repair', 'heal') : on('Isolate', 'isolate'),
        holds(frame) && !leads && !getsHeartbeats(frame, name) ? on('Run for leader', 'elect') : transfer,
        ...details,
      ]
    case 'starting':
    case 'silent':
      return [on('Kill', 'kill'), ...details]
    case 'paused':
      return [on('Resume', 'resume'), on('Kill', 'kill')]
    case 'wiped':
      return [adding('Replace it', 'remove')]
    case 'removed':
      return [adding('Add it again', 'wipe', `Delete the data of ${name}, and add it as a new node?`)]
    case 'diverged': // it refuses to start
      return []
    default:
      return [offer(needsRepair(member) ? 'Repair and start' : 'Start', startOf(member))]
  }
}

/**
 * @param {Frame} frame
 * @param {string} a
 * @param {string} b
 */
export function ofLink(frame, a, b) {
  const both = frame.links.filter(l => [a, b].includes(l.from) && [a, b].includes(l.to))
  const pair = `${a} ${b}`
  return [
    ...(both.some(isFault) ? [offer('Repair', `heal ${pair}`)] : []),
    offer('Cut', `cut ${pair}`),
    offer(`Cut ${a} to ${b} only`, `cut ${pair} -one-way`),
    offer('Slow down', `delay ${pair} 100ms`),
    offer('Limit the bandwidth', `throttle ${pair} 256kbit/s`),
    offer('Lose messages', `drop ${pair} 30`),
    both.some(l => l.held) ? offer('Release messages', `release ${pair}`) : offer('Hold messages', `hold ${pair}`),
  ]
}

/**
 * Returns the commands for a message if it is still held, and for those that wait with it.
 * @param {Frame} frame
 * @param {Message} message
 */
export function ofMessage(frame, { id, from, to }) {
  const waiting = frame.held.filter(m => m.from === from && m.to === to)
  if (!waiting.some(m => m.id === id)) return []
  return [
    offer('Deliver it', `deliver ${id}`),
    offer('Discard it', `discard ${id}`),
    ...waiting
      .filter(m => m.id !== id)
      .slice(0, 3)
      .map(m => offer(`Deliver first: ${m.text}`, `deliver ${m.id}`)),
  ]
}
