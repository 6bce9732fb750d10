using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Integration.Sinks.Objects;

namespace Millrace.Integration.Exactness;

/// <summary>
/// Files and Iceberg tables as targets, read by pyarrow, fastavro, Python's json and pyiceberg. Python starts slowly,
/// so one run reads all topics.
/// </summary>
internal sealed class LakeTargets : IAsyncDisposable
{
    /// <summary>Turns what a reader returns into the <see cref="Forms"/>. Python's own dates end at the year 9999.
    /// </summary>
    private const string Formats = """
        import datetime, decimal, glob, pyarrow as pa
        def date(days):
            cycles, rest = divmod(days, 146097)
            day = datetime.date(1970, 1, 1) + datetime.timedelta(rest)
            return f'{day.year + 400 * cycles}-{day:%m-%d}'
        def time(micros):
            seconds, fraction = divmod(micros, 1000000)
            return f'{seconds // 3600:02}:{seconds // 60 % 60:02}:{seconds % 60:02}.{fraction:06}'
        def timestamp(micros):
            return date(micros // 86400000000) + ' ' + time(micros % 86400000000)
        def arrow(v):
            if not v.is_valid: return None
            if pa.types.is_date(v.type): return date(v.value)
            if pa.types.is_time(v.type): return time(v.value)
            if pa.types.is_timestamp(v.type): return timestamp(v.value)
            if pa.types.is_struct(v.type): return {name: arrow(v[name]) for name in v.keys()}
            if pa.types.is_map(v.type): return {pair[0].as_py(): arrow(pair[1]) for pair in v.values}
            return [arrow(item) for item in v] if pa.types.is_nested(v.type) else v.as_py()
        def rows(table):
            return [{name: arrow(table[name][i]) for name in table.column_names} for i in range(len(table))]
        def form(v):
            if isinstance(v, dict): return {name: form(member) for name, member in v.items()}
            if isinstance(v, list): return [form(item) for item in v]
            if isinstance(v, bytes): return '\\x' + v.hex()
            if isinstance(v, float): return json.dumps(v)
            return None if v is None else format(v, 'f') if isinstance(v, decimal.Decimal) else str(v)
        def files(read):
            for path in glob.glob(sys.argv[1] + '/*/partition=*/*+*'):
                show([path.split('/')[-3].split('.')[-1], form(row)] for row in read(path))

        """;

    private static readonly Dictionary<string, string> Readers = new()
    {
        ["parquet"] = """
            import pyarrow.parquet
            files(lambda path: rows(pyarrow.parquet.ParquetFile(path).read()))
            """,
        ["avro"] = """
            import fastavro
            for name, show_as in [('int-date', date), ('long-time-micros', time), ('long-timestamp-micros', timestamp),
                    ('long-local-timestamp-micros', timestamp)]:
                fastavro.read.LOGICAL_READERS[name] = lambda v, *_, show_as=show_as: show_as(v)
            files(lambda path: fastavro.reader(open(path, 'rb')))
            """,
        ["json"] = """
            def read(path):
                lines = [json.loads(line, parse_float=str, parse_int=str) for line in open(path, encoding='utf-8')]
                return [row if 'v' in row else {**row, '__unchanged': '["v"]'} for row in lines]
            files(read)
            """,
        ["iceberg"] = """
            # pyiceberg's projection turns a null list of structs into an empty one.
            import pyiceberg.io.pyarrow
            pyiceberg.io.pyarrow.ArrowProjectionVisitor.list = lambda self, kind, stored, items: stored
            for name in catalog.list_tables(sys.argv[-1]) if (sys.argv[-1],) in catalog.list_namespaces() else []:
                show([name[-1], form(row)] for row in rows(catalog.load_table(name).scan().to_arrow()))
            """,
    };

    private readonly LocalFiles _files = new();
    private PrivateSeaweed? _catalog;

    /// <summary>The server's setting that lets the sink write the files.</summary>
    public string Setting => $"connector.allowed.directories={_files.Root}";

    /// <summary>The last state of each row, of which a log has every version.</summary>
    public static List<Cell> CellsOf(IEnumerable<JsonNode> rows) =>
        [.. rows.GroupBy(IdOf).Select(same => Latest([.. same.OrderBy(row => Number(row["n"]))]))];

    /// <param name="name">The format of the files, or iceberg.</param>
    /// <param name="run">The name of the folder or the namespace.</param>
    public async Task<ValueTarget> OpenAsync(string name, string run)
    {
        if (name == "iceberg")
        {
            var catalog = _catalog ??= await PrivateSeaweed.StartAsync();
            var properties = new Dictionary<string, string>(catalog.Properties)
            {
                ["iceberg.tables"] = run + ".${topic}",
                ["iceberg.tables.upsert-mode-enabled"] = "true",
                ["iceberg.control.commit.interval-ms"] = "500",
            };
            return new(name, properties,
                Cached(() => catalog.PythonAsync(Formats + Readers[name], run), topic => topic.Replace('.', '_')));
        }
        var files = new Dictionary<string, string>(_files.Properties)
        {
            ["format.class"] = $"{char.ToUpperInvariant(name[0])}{name[1..]}Format",
            ["topics.dir"] = $"{run}-{name}",
            ["rotate.schedule.interval.ms"] = "100",
        };
        if (name == "json")
            files["json.decimal.format"] = "NUMERIC";
        return new(name, files, Cached(
            () => LakeReaders.PythonAsync("pyiceberg", Formats + Readers[name], [$"{_files.Root}/{run}-{name}"]),
            topic => topic.Split('.')[^1]))
        {
            Flattening = ["transforms=row", "transforms.row.type=io.debezium.transforms.ExtractNewRecordState"],
            IsVerifiable = false,
        };
    }

    public async ValueTask DisposeAsync()
    {
        if (_catalog is not null)
            await _catalog.DisposeAsync();
        await _files.DisposeAsync();
    }

    /// <param name="readAll">Returns pairs of a table's name and one of its rows.</param>
    private static Func<string, Task<List<Cell>>> Cached(
        Func<Task<List<JsonNode>>> readAll, Func<string, string> tableOf)
    {
        List<JsonNode>? rows = null;
        return async topic =>
        {
            rows ??= await readAll();
            return CellsOf(rows.Where(pair => (string?)pair[0] == tableOf(topic)).Select(pair => pair[1]!));
        };
    }

    /// <summary>A log has every version of a row, and an unchanged value is that of the version before.</summary>
    private static Cell Latest(List<JsonNode> versions)
    {
        var whole = versions.FindLast(row => !$"{row["__unchanged"]}".Contains("\"v\"", StringComparison.Ordinal));
        return new Cell(IdOf(versions[0]), Number(versions[^1]["n"]), whole?["v"]?.ToString());
    }

    /// <summary>A partial update of MongoDB has only _id.</summary>
    private static long IdOf(JsonNode row) => Number(row["id"] ?? row["_id"]);

    private static long Number(JsonNode? text) => long.Parse($"{text}", CultureInfo.InvariantCulture);
}
