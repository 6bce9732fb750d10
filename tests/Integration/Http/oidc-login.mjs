// A real OpenID provider with a login form that accepts any name. It prints its URL, and ends with its input.
// The arguments are the path of the package oidc-provider and the console's redirect URL.
import http from 'node:http';

const { default: Provider } = await import(`${process.argv[2]}/lib/index.js`);
const server = http.createServer();
await new Promise((listening) => server.listen(0, '127.0.0.1', listening));
const issuer = `http://127.0.0.1:${server.address().port}`;
const provider = new Provider(issuer, {
  clients: [
    { client_id: 'console', client_secret: 'a secret: 100% +', redirect_uris: [process.argv[3]] },
    { client_id: 'reader', client_secret: 'secret', grant_types: ['client_credentials'], response_types: [] },
  ],
  pkce: { required: () => true },
  features: {
    clientCredentials: { enabled: true },
    resourceIndicators: {
      defaultResource: (context, client) => (client.clientId === 'reader' ? 'urn:kafka' : undefined),
      getResourceServerInfo: () => ({ scope: 'kafka', audience: 'kafka', accessTokenFormat: 'jwt' }),
    },
  },
});
// Like Okta, it refuses a client that is named both in the header and in the form.
provider.use(async (context, next) => {
  await next();
  if (context.path === '/token' && context.get('authorization') && context.oidc?.body?.client_id) {
    context.status = 400;
    context.body = { error: 'invalid_request', error_description: 'Cannot supply multiple client credentials.' };
  }
});
server.on('request', provider.callback());
console.log(`issuer ${issuer}`);
process.stdin.on('end', () => process.exit(0)).resume();
