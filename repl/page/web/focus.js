// The picture is one stop for the Tab key. The arrow keys go to the nearest node, link, entry or message.

/** @type {Record<string, [number, number] | undefined>} */
const directions = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] }

/** @param {Element} element */
function middleOf(element) {
  const { x, y, width, height } = element.getBoundingClientRect()
  return [x + width / 2, y + height / 2]
}

/**
 * Returns the nearest of some elements in a direction. A step to the side counts double.
 * @param {SVGElement[]} all
 * @param {Element} from
 * @param {[number, number]} direction
 */
function nearest(all, from, [right, down]) {
  const [x, y] = middleOf(from)
  return all
    .map(element => {
      const [otherX, otherY] = middleOf(element)
      const dx = otherX - x
      const dy = otherY - y
      return { element, ahead: dx * right + dy * down, aside: Math.abs(dx * down + dy * right) }
    })
    .filter(c => c.ahead > 1)
    .sort((a, b) => a.ahead + 2 * a.aside - b.ahead - 2 * b.aside)
    .at(0)?.element
}

/** @param {SVGSVGElement} svg */
export function moveFocusWithin(svg) {
  svg.addEventListener('keydown', event => {
    const here = /** @type {Element} */ (event.target)
    const direction = directions[event.key]
    const all = /** @type {SVGElement[]} */ ([...svg.querySelectorAll('[role=button]')])
    if (direction) {
      const next = here === svg ? all.find(element => element.dataset.member) : nearest(all, here, direction)
      next?.focus()
    } else if (here !== svg && (event.key === 'Enter' || event.key === ' ')) {
      here.dispatchEvent(new MouseEvent('click', { bubbles: true }))
    } else {
      return
    }
    event.preventDefault()
  })
}
