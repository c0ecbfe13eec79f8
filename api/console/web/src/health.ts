// What the checks of the cluster say. The shell asks for it on every page, so that an incident shows everywhere.
import { computed, signal } from '@preact/signals'
import type { Findings } from './api'
import type { Polled } from './poll'
import { now } from './ui/time'

export const health = signal<Polled<Findings>>({ refresh: () => {} })

/** Longer than the pause between two requests and the time limit of a request together. */
const knownMS = 13_000

/**
 * Whether the last response is too old to say how the cluster is, for example because the node is dead or the laptop slept.
 * If the clock was set back, the response seems to come from the future.
 */
export const isOutdated = computed(() => health.value.at !== undefined && Math.abs(now.value - health.value.at) > knownMS)
