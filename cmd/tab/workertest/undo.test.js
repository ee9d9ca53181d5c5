// `make site-test` runs these tests with a sample of the course, and `make site-undo` with all of it.
import assert from 'node:assert/strict'
import process from 'node:process'
import { test } from 'node:test'
import { takeTwice } from './course.js'
import { Tab } from './tab.js'

const isLong = Boolean(process.env.KV_LONG)
const tab = await Tab.open()
const stateOf = name => tab.frame.members.find(member => member.name === name).state

test('undo skips the commands that change nothing', () => {
  tab.run('get city')
  assert.equal(tab.undo().step, undefined)
  const lines = ['put city Rome', 'put city Lima', 'get city', 'kill n1', 'why', 'kill n1', 'ptu a 1']
  lines.forEach(tab.run)
  tab.wait(3000)
  assert.equal(stateOf('n1'), 'killed')

  assert.equal(tab.undo().line, 'kill n1')
  tab.wait(3000)
  assert.equal(stateOf('n1'), 'running')
  assert.match(tab.run('leader'), /^n1/)
  assert.match(tab.run('get city'), /^Lima/)
  assert.equal(tab.undo().line, 'put city Lima')
  assert.match(tab.run('restart n1; restart n2; restart n3; get city'), /Rome/) // the disks have gone back, too
  tab.undo()
  assert.equal(tab.undo().line, 'put city Rome')
  assert.match(tab.run('get city'), /not found/)
  assert.equal(tab.undo().step, undefined)
})

test('a command that was running runs again, and a later one ends', () => {
  tab.run('hold -pace step')
  const put = tab.start('put city Oslo')
  tab.wait(500)
  tab.run('release')
  assert.match(tab.outputOf(put), /^OK/)
  const watch = tab.start('watch city')
  tab.wait(500)

  const { line, revived, ended } = tab.undo()
  assert.deepEqual([line, revived.map(r => r.id), ended.map(r => r.id)], ['release', [put], [watch]])
  tab.wait(500)
  assert.equal(tab.frame.request.state, 'waiting')
  assert.equal(tab.undo().line, 'put city Oslo')
  assert.equal(tab.undo().line, 'hold -pace step')
})

test('a command that only reads is a step if a lesson asks for it', () => {
  tab.run('learn election')
  tab.wait(1000)
  while (!/^(get|why|leader|members)\b[^;]*$/.test(tab.frame.lesson.commands)) {
    assert.ok(!tab.frame.lesson.done, 'the lesson has no step that only reads')
    tab.run('learn skip')
    tab.wait(1000)
  }
  const { step, commands } = tab.frame.lesson
  tab.run(commands)
  tab.until(() => tab.frame.lesson.step > step)
  tab.run('help')
  assert.equal(tab.undo().line, commands)
  tab.wait(1000)
  assert.equal(tab.frame.lesson.step, step)
})

// Go moves its stack in few steps, and only those show whether undo restores the stack pointer.
test('each step is done, undone and done again with the same answers', t => {
  tab.movedStacks = 0
  for (const name of tab.lessons()) {
    t.diagnostic(`${name}: ${takeTwice(tab, name)} steps`)
    if (tab.movedStacks > 0 && !isLong) break
  }
  t.diagnostic(`${tab.movedStacks} undos have moved the stack`)
  assert.ok(tab.movedStacks > 0)
})

test('a reader who takes a minute for each step can go back five', { skip: !isLong }, t => {
  tab.run('learn own-term')
  for (let i = 0; i < 6; i++) {
    tab.wait(60_000)
    tab.run('learn skip')
  }
  t.diagnostic(`${tab.depth} steps`)
  for (let i = 0; i < 5; i++) assert.equal(tab.undo().line, 'learn skip')
})
