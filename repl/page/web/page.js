// @ts-nocheck
// The page: it takes the frames of the server and draws the moment that the person looks at.
import { $, make, say, list, grouped } from './dom.js'
import { add, delay, isEmpty, isPast, lastDelivered, latest, moment, onTheWay, view } from './playback.js'
import { addOwnValues, drawKeys, selectedKey } from './keys.js'
import { aboutMember, aboutMessage, drawFacts } from './facts.js'
import { drawLesson } from './lesson.js'
import { drawCaption, drawControl, holds } from './motion.js'
import { drawIndexes } from './indexes.js'
import { drawLogs } from './logs.js'
import { drawMessages, drawRing, onMessage, onSlice } from './ring.js'
import { drawTimeline } from './timeline.js'
import { general, ofHeld, ofLink, ofMember } from './commands.js'
import { openMenu, preview, run, showButtons } from './shell.js'
import { listen } from './server.js'

const newsTime = 9000 // ms for which the sentence says what happened; then it says how things are
const rate = 120 // ms between two drawings of all but the messages
const unknown = 4 // the exit code of a write that may have happened

let lost = '' // why there is no connection
let frame // that is shown
let drawn = -rate

function draw() {
  const time = moment(), messages = isEmpty() ? [] : onTheWay(time)
  if (messages.length) requestAnimationFrame(draw)
  else setTimeout(requestAnimationFrame, rate, draw) // nothing moves: spare the processor
  if (isEmpty()) return
  drawMessages(messages, time)
  if (performance.now() - drawn < rate) return
  drawn = performance.now()
  frame = view(time)
  document.body.classList.toggle('status-only', frame.status_only)
  drawSentence(time)
  drawNumbers()
  drawRing(frame)
  if (frame.status_only) drawIndexes(frame)
  else {
    drawLogs(frame)
    drawTimeline(latest())
  }
  drawKeys(frame)
  drawStory()
  drawLesson(latest().lesson)
  drawFacts()
  drawControl(latest())
  drawCaption(frame, lastDelivered(time))
  showButtons($('#tools'), general(latest()))
  drawHint()
  $('#ring').classList.toggle('fixed', !frame.playground || isPast())
  $('#ring').classList.toggle('slow', holds(frame) || isPast())
}

function drawSentence(time) {
  const repaired = Math.max(frame.repaired, ...frame.status_only ? [] : frame.members.map(m => m.started)) // a restart may fall between two frames
  const news = frame.story.findLast(s => s.important && s.time <= time && s.time >= repaired)
  const { needed, reachable, voters } = frame.quorum
  const text = lost || voters > 0 && reachable < needed && frame.now || (news && time - news.time < newsTime + delay ? news.text : frame.now)
  say($('#sentence'), text)
  $('#sentence').classList.toggle('long', text.length > 90)
}

function drawNumbers() {
  const { needed, reachable, voters } = frame.quorum, ms = frame.write_ms
  const majority = reachable >= needed ? `✓ Majority, ${needed} needed` : `✕ No majority, ${needed} needed`
  say($('#quorum dt'), frame.status_only ? 'Voters in contact' : majority) // one that does not answer here may still vote
  say($('#quorum dd'), `${reachable} of ${voters}`)
  say($('#writes dd'), frame.members.some(m => m.revision) ? grouped(frame.writes) : '–')
  say($('#reads dd'), grouped(frame.reads))
  say($('#latency dd'), !ms ? '–' : ms < 1000 ? `${grouped(ms)} ms` : `${grouped(ms / 1000)} s`)
}

// drawHint says how to use the ring or, while a key is selected, what the ring shows.
function drawHint() {
  const key = selectedKey()
  $('#hint').hidden = key !== undefined || !frame.playground || isPast() || holds(frame) || latest().lesson !== null
  $('#selected').hidden = key === undefined
  say($('#selected code'), key ?? '')
}

// drawStory shows commands beside what they caused, the newest first.
function drawStory() {
  const all = [...frame.commands, ...frame.story].sort((a, b) => a.time - b.time).reverse() // a cause may share its millisecond
  const isRepeated = (s, i) => 'code' in s && s.text === all[i + 1]?.text && s.code === all[i + 1].code
  const kind = s => 'code' in s ? `command ${s.code === unknown ? 'unknown' : s.code ? 'failed' : ''}` : s.important ? 'important' : 'detail'
  const create = s => make('li', { class: kind(s) })
  list($('#story ul'), all.filter((s, i) => !isRepeated(s, i)), s => `${'code' in s} ${s.id}`, create, (li, s) => say(li, s.text))
}

function open(event) {
  const target = event.target.closest('[role=button]'), { member, link, held } = target?.dataset ?? {}
  if (member) openMenu(target, isPast() ? [] : ofMember(frame, member), () => aboutMember(frame.members.find(m => m.name === member)))
  if (isPast() || !frame.playground) return
  if (link) openMenu(target, ofLink(frame, ...link.split(' ')))
  if (held) {
    const first = frame.held.find(m => `${m.from} ${m.to}` === held)
    openMenu(target, ofHeld(frame, first.from, first.to), () => aboutMessage(first))
  }
}
onMessage((element, message) => openMenu(element, [], () => aboutMessage(message)))
$('#ring').addEventListener('click', open)
$('#ring').addEventListener('keydown', event => {
  if (event.key !== 'Enter' && event.key !== ' ') return
  event.preventDefault()
  open(event)
})

function setLost(reason) {
  lost = reason
  document.body.classList.toggle('lost', lost !== '')
  if (isEmpty() && lost) say($('#sentence'), lost)
}

onSlice(preview, run)
listen(f => {
  setLost('')
  addOwnValues(f.members)
  add(f)
  document.body.classList.remove('empty')
}, setLost)
draw()
