// Finds sessions by user, email address, name, tenant, session ID or token, and lists the newest ones.
import { Fragment } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import { go, place, type PageProps } from '../router'
import { Button } from '../ui/button'
import { notify } from '../ui/notes'
import { Page } from '../ui/page'
import { SessionDetail } from './sessions-detail'
import { SessionList } from './sessions-list'
import { idOfToken, parseSearch, searchAddress, selectionOf } from './sessions-search'
import { Matches, UserPage } from './sessions-users'

export function Sessions({ rest }: PageProps) {
  return rest ? <SessionDetail key={rest} id={rest} /> : <Search />
}

function Search() {
  const { query } = place.value
  const selection = selectionOf(query)
  const text = query.get('q')
  const subject = text ?? selection.email ?? selection.name ?? selection.user ?? selection.tenant
  const { user } = selection
  // Each navigation makes a new query, so as a key, it also repeats a search whose address hasn't changed.
  return (
    <div class="sessions-page">
      <Page title="Sessions" subject={subject} lead="Find out where someone is logged in, and log them out.">
        <SearchForm text={subject ?? ''} />
        <Fragment key={query}>
          {text ? <Matches text={text} /> : user ? <UserPage of={{ ...selection, user }} /> : <SessionList of={selection} />}
        </Fragment>
      </Page>
    </div>
  )
}

const isShown = (address: string): boolean => address === location.pathname + location.search

/**
 * The search field. It has no name and no history, so that the browser neither sends nor stores a pasted token. As soon as
 * it holds a token, it is cleared, and only the session ID is used.
 */
function SearchForm({ text }: { text: string }) {
  const field = useRef<HTMLInputElement>(null)
  const [advice, setAdvice] = useState('')

  const clear = () => {
    if (field.current) field.current.value = ''
  }
  // Shows what the page shows, also after a step back.
  useEffect(() => {
    if (field.current) field.current.value = text
  }, [text])

  const openToken = (id: string) => {
    clear()
    notify('Only the session ID of the token was used. Its secret was discarded.')
    go(searchAddress({ kind: 'session', id }))
  }
  const input = () => {
    setAdvice('')
    const id = idOfToken(field.current?.value ?? '')
    if (id) openToken(id)
  }
  const submit = (event: Event) => {
    event.preventDefault()
    const search = parseSearch(field.current?.value ?? '')
    if (!search) {
      go('/sessions', { replace: isShown('/sessions') })
    } else if (search.kind === 'credential') {
      clear()
      setAdvice(search.advice)
      field.current?.focus()
    } else {
      // The search for a whole ID has turned into that user's page.
      go(searchAddress(search), { replace: isShown(searchAddress(search)) || isShown(searchAddress({ ...search, kind: 'user' })) })
    }
  }

  return (
    <form class="search" role="search" onSubmit={submit}>
      <input
        ref={field} type="search" class="search-field" onInput={input} aria-label="Name, email address, user ID, tenant, session ID, or token" placeholder="Name, email address, or ID"
        aria-describedby="search-advice" autoComplete="off" autoCapitalize="none" spellcheck={false} enterKeyHint="search"
      />
      <Button type="submit" kind="primary">Find</Button>
      <p id="search-advice" class="search-advice" role="status">{advice}</p>
    </form>
  )
}
