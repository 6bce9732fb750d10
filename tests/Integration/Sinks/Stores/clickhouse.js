// node clickhouse.js CHDB FOLDER PORT: ClickHouse's HTTP interface on loopback, in front of the real engine in chdb.
// Each request has a session of its own, with the URL's database and settings. The login is default:secret.
// POST /lose?after=N drops the connection in place of the response to the next insert but N.
process.env.AWS_EC2_METADATA_DISABLED = 'true';
const fs = require('fs');
const http = require('http');
const { buffer } = require('stream/consumers');
const [chdb, folder, port] = process.argv.slice(2);
const { Session } = require(chdb);

const login = `Basic ${btoa('default:secret')}`;
const notSettings = ['query', 'query_id', 'database', 'default_format', 'wait_end_of_query'];
const statusOfCode = { 27: 400, 47: 404, 60: 404, 62: 400, 81: 404, 115: 404, 117: 400, 497: 403, 516: 403 };
const insert = /^(\s*INSERT\s+INTO\s(?:`(?:\\.|[^`\\])*`|[^`'])*?)\sFORMAT\s+(\w+)[ \t]*\n/is;
const quoted = (text, mark) => mark + text.replace(/[\\'`]/g, '\\$&') + mark;
const open = () => new Session(`${folder}/data`, { connectionArgs: ['--implicit_select=0'] });
let uploads = 0;
let insertsBeforeLoss = -1;

async function run(session, parameters, body, socket) {
  const settings = [...parameters].filter(([name]) => !notSettings.includes(name));
  if (parameters.has('database')) session.query(`USE ${quoted(parameters.get('database'), '`')}`);
  if (settings.length > 0) session.query(`SET ${settings.map(([name, value]) => `${name} = ${quoted(value, "'")}`)}`);
  const text = parameters.has('query') ? Buffer.concat([Buffer.from(`${parameters.get('query')}\n`), body]) : body;
  const [head, into, format] = insert.exec(text.toString('utf8', 0, 1 << 16)) ?? [];
  if (!head) return session.queryAsync(text.toString(), { format: parameters.get('default_format') ?? 'TSV' });

  // The library takes binary formats only from a file.
  const file = `${folder}/upload-${uploads++}`;
  await fs.promises.writeFile(file, text.subarray(Buffer.byteLength(head)));
  try {
    return await session.queryAsync(`${into} FROM INFILE ${quoted(file, "'")} FORMAT ${format}`);
  } finally {
    fs.rmSync(file);
    if (insertsBeforeLoss-- === 0) socket.destroy();
  }
}

async function serve(request, response) {
  const url = new URL(request.url, 'http://localhost');
  let session;
  try {
    const body = await buffer(request);
    if (request.headers.authorization !== login)
      throw new Error('Code: 516. DB::Exception: Authentication failed. (AUTHENTICATION_FAILED)');
    if (url.pathname === '/lose') insertsBeforeLoss = Number(url.searchParams.get('after'));
    if (url.pathname !== '/') return response.end('Ok.\n');
    session = open();
    response.end((await run(session, url.searchParams, body, request.socket)).bytes());
  } catch (error) {
    const code = /Code: (\d+)/.exec(error.message)?.[1] ?? 0;
    response.writeHead(statusOfCode[code] ?? 500, { 'X-ClickHouse-Exception-Code': code }).end(`${error.message}\n`);
  } finally {
    session?.close();
  }
}

// The engine runs as long as one session is open.
globalThis.keeper = open();
http.createServer({ maxHeaderSize: 1 << 20, keepAliveTimeout: 30_000 }, serve).listen(port, '127.0.0.1');
