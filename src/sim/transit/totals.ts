/** Counts what the runs have reached, because a simulation in which nothing happens proves nothing. */
export const noTransitTotals = () => ({
  responses: 0,
  events: 0,
  fragments: 0,
  smallCalls: 0,
  requestWaits: 0,
  responseWaits: 0,
  eventWaits: 0,
  requestsGivenWay: 0,
  responsesGivenWay: 0,
  eventsGivenWay: 0,
  stepsAside: 0,
  rereads: 0,
  rereadsInMessage: 0,
  lostWatches: 0,
  refusals: 0,
  appliedWithoutResponse: 0,
  narrowings: 0,
  tightPolls: 0,
  compactions: 0,
  limitChanges: 0,
  installs: 0,
});

export type TransitTotals = ReturnType<typeof noTransitTotals>;
