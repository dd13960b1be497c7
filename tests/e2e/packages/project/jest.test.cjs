// Jest without any configuration.
require('./cases.cjs')(
  { test, expect, kit: jest },
  {
    quorate: require('quorate'),
    client: require('quorate/client'),
    recipes: require('quorate/recipes'),
    testing: require('quorate/testing'),
    separate: { client: require('quorate-client'), recipes: require('quorate-client/recipes') },
  },
);
