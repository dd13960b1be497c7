/** Returns a function that gives each client its own instance of some state, which lives as long as the client. */
export function perClient<State>(create: () => State): (client: object) => State {
  const states = new WeakMap<object, State>();
  return (client) => {
    const state = states.get(client) ?? create();
    states.set(client, state);
    return state;
  };
}
