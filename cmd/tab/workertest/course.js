// Takes a lesson in a Tab, and takes back each of its steps.
import assert from 'node:assert/strict'

const readingTime = 2000 // simulated ms after each step
const minDepth = 5

/** Does the current step as the button Do it does. Returns the ID of its request, and all replies and frames. */
function doStep(tab, step, id) {
  tab.replies = []
  id = tab.start('learn skip', id)
  tab.outputOf(id)
  tab.wait(0)
  tab.until(() => tab.frame.lesson.step > step)
  tab.wait(readingTime)
  return { id, replies: tab.replies }
}

/** Does each step of a lesson, takes it back, and does it again. Returns the number of steps. */
export function takeTwice(tab, name) {
  const output = tab.run(`learn ${name}`)
  tab.wait(readingTime)
  assert.equal(tab.frame.lesson?.name, name, output)
  let steps = 0
  for (; !tab.frame.lesson.done; steps++) {
    const { step } = tab.frame.lesson
    const first = doStep(tab, step)
    assert.equal(tab.undo().step?.id, first.id, `step ${step} is not what undo takes back`)
    const second = doStep(tab, step, first.id)
    first.replies.forEach((reply, i) => assert.equal(second.replies[i], reply, `step ${step} differs the second time`))
    assert.equal(second.replies.length, first.replies.length)
  }
  assert.ok(tab.depth >= Math.min(minDepth, steps), `only ${tab.depth} steps can be taken back`)
  return steps
}
