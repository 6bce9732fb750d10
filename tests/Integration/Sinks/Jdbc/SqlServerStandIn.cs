using Microsoft.SqlServer.TransactSql.ScriptDom;
using Millrace.Connect.SqlServer.Driver;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>
/// Stands in for SQL Server. Microsoft's parser must accept every batch. From the syntax trees it keeps a catalog of
/// the
/// tables that are created, and the owner of the offsets. It runs no MERGE, takes no locks and converts no value.
/// </summary>
internal sealed class SqlServerStandIn : ISqlServerDriver
{
    private readonly Dictionary<string, List<string?[]>> _catalog = [];

    /// <summary>The session of each connector, topic and partition in the offsets table.</summary>
    private readonly Dictionary<(string Connector, string Topic, string Partition), string> _owners = [];
    private int _copiedCommits;

    public List<string> Batches { get; } = [];

    public List<TSqlStatement> Statements { get; } = [];

    /// <summary>The rows that were last copied into each staging table.</summary>
    public Dictionary<string, List<string?[]>> Staged { get; } = [];

    /// <summary>For each table, the one whose column parent refers to its column id with ON DELETE CASCADE.</summary>
    public Dictionary<string, string> Children { get; } = [];

    /// <summary>The answer to the next transaction, in place of success.</summary>
    public DriverResponse? NextFailure { get; set; }

    public static List<T> Find<T>(TSqlFragment fragment) where T : TSqlFragment
    {
        var finder = new Finder<T>();
        fragment.Accept(finder);
        return [.. finder.Found.OrderBy(found => found.StartOffset)];
    }

    public Task<DriverResponse> SendAsync(DriverRequest request, CancellationToken cancellation)
    {
        lock (Batches)
            return RespondAsync(request);
    }

    private Task<DriverResponse> RespondAsync(DriverRequest request)
    {
        if (request.Table is { } stage)
        {
            Assert.All(request.Rows!, row => Assert.Equal(_catalog[stage].Count, row.Length));
            Staged[stage] = request.Rows!;
        }
        if (request.Sql is not { } sql)
            return Task.FromResult(new DriverResponse());
        using var text = new StringReader(sql);
        var script = (TSqlScript)new TSql130Parser(initialQuotedIdentifiers: true).Parse(text, out var errors);
        Assert.True(errors.Count == 0, $"{string.Join("; ", errors.Select(e => $"{e.Message} at {e.Offset}"))}\n{sql}");
        var statements = script.Batches.Single().Statements;
        Batches.Add(sql);
        Statements.AddRange(statements);
        if (statements[0] is BeginTransactionStatement && NextFailure is { } failure)
        {
            NextFailure = null;
            return Task.FromResult(failure);
        }
        return Task.FromResult(new DriverResponse([.. statements.SelectMany(Run)]));
    }

    /// <summary>Makes a column of a table an identity column.</summary>
    public void SetIdentity(string table, string column) => _catalog[table].Single(row => row[0] == column)[6] = "1";

    public ValueTask DisposeAsync() => default;

    private List<string?[]> Run(TSqlStatement statement)
    {
        var literals = Find<StringLiteral>(statement).ConvertAll(literal => literal.Value);
        var table = Find<NamedTableReference>(statement).FirstOrDefault()?.SchemaObject.BaseIdentifier.Value;
        switch (statement)
        {
            case CreateTableStatement create:
                _catalog[create.SchemaObjectName.BaseIdentifier.Value] =
                    [.. create.Definition.ColumnDefinitions.Select(Describe)];
                break;
            case AlterTableAddTableElementStatement alter:
                _catalog[alter.SchemaObjectName.BaseIdentifier.Value].AddRange(
                    alter.Definition.ColumnDefinitions.Select(Describe));
                break;
            case SelectStatement when table == "columns":
                return _catalog.GetValueOrDefault(literals[0][1..^1].Replace("]]", "]", StringComparison.Ordinal), []);
            case UpdateStatement when table == "millrace_sink_offsets"
                && literals[0].StartsWith("millrace-", StringComparison.Ordinal):
                foreach (var (topic, partition) in PartitionsOf(statement))
                    _owners[(literals[1], topic, partition)] = literals[0];
                break;
            case SelectStatement when table == "millrace_sink_offsets":
                return [.. from it in PartitionsOf(statement)
                           let session = _owners.GetValueOrDefault((literals[0], it.Topic, it.Partition))
                           where session is not null
                           select new[] { it.Topic, it.Partition, null, session }];
            case SelectStatement when table == "foreign_key_columns"
                && Children.TryGetValue(literals[^1][1..^1], out var child):
                return [[null, child, "refers", "parent", "id", "CASCADE", "NO ACTION"]];
            case SelectStatement when table == "tables":
                return [.. _catalog.Keys.Select(known => new[] { "dbo", known, "1", "1" })];
            case DeleteStatement when table == "millrace_pipelines" && literals is [_, "copy"]:
                _copiedCommits = 0;
                break;
            case UpdateStatement when table == "millrace_pipelines" && literals is [_, "copy", _]:
                _copiedCommits++;
                break;
            case SelectStatement when table == "millrace_pipelines" && literals is [_, "copy"]:
                return [[$"{_copiedCommits}"]];
            case ExecuteStatement when literals is [var path, var name, "COLUMN"]
                && path[1..^1].Split("].[") is [var owner, var column]:
                _catalog[owner].Single(row => row[0] == column)[0] = name;
                break;
            case SelectStatement when Find<FunctionCall>(statement) is [{ FunctionName.Value: "COUNT" }]:
                return [["0"]];
        }
        return [];
    }

    private static IEnumerable<(string Topic, string Partition)> PartitionsOf(TSqlStatement statement) =>
        from both in Find<BooleanBinaryExpression>(statement)
        let topic = (both.FirstExpression as BooleanComparisonExpression)?.SecondExpression as StringLiteral
        let partition = (both.SecondExpression as BooleanComparisonExpression)?.SecondExpression as IntegerLiteral
        where topic is not null && partition is not null
        select (topic.Value, partition.Value);

    /// <summary>The row of sys.columns for a column.</summary>
    private static string?[] Describe(ColumnDefinition column)
    {
        var type = column.DataType.Name.BaseIdentifier.Value;
        var sizes = ((column.DataType as ParameterizedDataTypeReference)?.Parameters ?? [])
            .Select(size => size is MaxLiteral ? -1 : int.Parse(size.Value)).ToList();
        return
        [
            column.ColumnIdentifier.Value, type,
                $"{(sizes is [> 0] && type == "nvarchar" ? 2 * sizes[0] : sizes.FirstOrDefault())}",
            $"{sizes.FirstOrDefault()}", $"{sizes.LastOrDefault()}", "0", "0",
            type == "nvarchar" ? column.Collation?.Value ?? "SQL_Latin1_General_CP1_CI_AS" : null,
        ];
    }

    private sealed class Finder<T> : TSqlFragmentVisitor where T : TSqlFragment
    {
        public List<T> Found { get; } = [];

        public override void Visit(TSqlFragment fragment)
        {
            if (fragment is T match)
                Found.Add(match);
        }
    }
}
