import { afterEach, expect, test, vi } from 'vitest'
import { call, path, Problem, sentence, withQuery } from '../src/http'
import { findPage } from '../src/pages'

afterEach(() => vi.unstubAllGlobals())

const answer = (status: number, body: string) => vi.stubGlobal('fetch', async () => new Response(body, { status }))
const failure = (promise: Promise<unknown>) => promise.then(() => { throw new Error('no failure') }, (cause: unknown) => cause as Problem)

test('values are encoded in paths and queries', () => {
  expect(path`/cluster/nodes/${'a/b?c'}/`).toBe('/cluster/nodes/a%2Fb%3Fc/')
  expect(withQuery('/api/sessions/', { user_id: 'auth0|a&b', tenant_id: '', limit: 5, dry_run: false, none: undefined })).toBe('/api/sessions/?user_id=auth0%7Ca%26b&limit=5')
})

test('a problem document becomes a Problem with a sentence', async () => {
  answer(409, '{"code":"change_refused","title":"The change is refused","status":409,"detail":"n2 is the last voter"}')
  const problem = await failure(call('POST', '/'))
  expect([problem.code, problem.status, problem.message, problem.passing]).toEqual(['change_refused', 409, 'n2 is the last voter.', false])
})

test('an answer that is no JSON becomes a Problem, too', async () => {
  answer(502, '<html>Bad Gateway</html>')
  const problem = await failure(call('GET', '/'))
  expect([problem.code, problem.message, problem.passing]).toEqual(['http_502', 'The node responded with status 502.', true])
})

test('a node that does not answer is a passing problem', async () => {
  vi.stubGlobal('fetch', async () => { throw new TypeError('Failed to fetch') })
  const problem = await failure(call('GET', '/'))
  expect([problem.code, problem.passing]).toEqual(['unreachable', true])
})

test('without a login the browser goes to the login page, which leads back', async () => {
  const assign = vi.fn()
  vi.stubGlobal('location', { assign, pathname: '/live', search: '' })
  for (const hidden of [true, false]) { // a hidden tab waits: perhaps somebody logs in in another one
    vi.stubGlobal('document', { hidden })
    answer(401, '{}')
    expect((await failure(call('GET', '/'))).status).toBe(401)
    expect(assign).toHaveBeenCalledTimes(hidden ? 0 : 1)
  }
  expect(assign).toHaveBeenCalledWith('/login?next=%2Flive')
})

test('sentences', () => {
  expect(['start it with its data', 'n1 is down', 'Done.', ' ', 'Sure?'].map(sentence)).toEqual(['Start it with its data.', 'n1 is down.', 'Done.', '', 'Sure?'])
})

test('paths lead to pages', () => {
  const found = (to: string) => [findPage(to)?.page.title, findPage(to)?.rest]
  expect(found('/')).toEqual(['Cluster', ''])
  expect(found('/live/')).toEqual(['Live', ''])
  expect(found('/sessions/a%2Fb')).toEqual(['Sessions', 'a/b'])
  expect(found('/sessions/%')).toEqual(['Sessions', '%'])
  expect(found('/sessionsx')).toEqual([undefined, undefined])
})
