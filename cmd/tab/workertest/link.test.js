import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Tab } from './tab.js'

test('undo goes back no further than to the step that a link has opened', async () => {
  const tab = await Tab.open(3)
  tab.run('learn 1.2')
  assert.equal(tab.undo().step, undefined)
  tab.run('learn skip')
  assert.equal(tab.undo().line, 'learn skip')
  assert.equal(tab.undo().step, undefined)
  tab.wait(1000)
  assert.equal(tab.frame.lesson.step, 3)
})
