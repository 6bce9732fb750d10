using Millrace.Connect.Cdc.Migrations;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.History;
using Millrace.Connect.MySql.Streaming;
using Millrace.Pipelines.Explaining;

namespace Millrace.Connect.MySql.Explaining;

/// <summary>Applies a script to a copy of the capture's catalog, as the stream would. Single use.</summary>
internal sealed class MySqlScript(ScriptRequest request, Catalog catalog, StatementContext session)
{
    private StatementContext _context = session;

    private ScriptPlan Plan => field ??= new(
        request.Capture,
        new HiddenColumns(request.Capture, TableCreations.AliasesOf),
        catalog.Tables.Select(DdlMigrations.DefinitionOf));

    public List<PlannedChange> Read()
    {
        var changes = Plan.Changes;
        var text = request.Text + ";";
        var lexer = new Lexer(text, _context);
        var words = new List<Token>();
        var start = 0;
        var line = 1;
        for (var token = lexer.Next(); token.Kind != TokenKind.End; token = lexer.Next())
        {
            if (words.Count == 0)
                line = request.LineAt(lexer.TokenStart);
            if (token.Is("\\") || (words.Count == 0 && token.Is("delimiter")))
            {
                Plan.AddUnknown(line, null, "a command of the client, and the rest of the file, are not analyzed");
                return changes;
            }
            if (!token.Is(";"))
            {
                words.Add(token);
                continue;
            }

            // The text keeps its leading comments, because the binlog may have them too.
            if (words.Count > 0)
                Take(line, text[start..lexer.TokenStart], words);
            words.Clear();
            start = lexer.TokenEnd;
        }
        if (start < text.Length)
            Plan.AddUnknown(line, null, ScriptPlan.Unclosed);
        return changes;
    }

    private static bool IsHarmless(List<string> words) =>
        words is ["begin" or "commit"] or ["start", "transaction"] or ["set", "names", _]
            or ["set", "foreign_key_checks" or "unique_checks" or "lock_wait_timeout", "=", _];

    private bool Selects(TableName name) => request.Selects(name.ToString());

    private void Take(int line, string sql, List<Token> tokens)
    {
        request.Cancellation.ThrowIfCancellationRequested();
        var words = tokens.ConvertAll(token => token.Text.ToLowerInvariant());
        if (words is ["use", _])
            _context = _context with { Database = tokens[1].Text };
        else if (words[0] is "insert" or "update" or "delete" or "replace")
            Plan.AddWrite(line);
        else if (!IsHarmless(words))
            TakeDdl(line, sql, StatementParser.Parse(sql, _context));
    }

    private void TakeDdl(int line, string sql, Statement statement)
    {
        List<(TableName From, TableName To)> names = statement switch
        {
            CreateTable create => [(create.Name, create.Name)],
            AlterTable { Edit.OtherTable: null } alter => [(alter.Name, alter.Edit.NewName ?? alter.Name)],
            AlterTable { Edit: { UnloggedRows: TableEdit.Exchange, OtherTable: { } other } } exchange
                when !Selects(other) => [(exchange.Name, exchange.Name)],
            RenameTables { Pairs: [var pair] } => [pair],
            DropTables drop => [.. drop.Tables.Select(name => (name, name))],
            _ => [],
        };
        if (names.Count == 0)
            Plan.AddUnknown(line, null, (statement as UnreadableStatement)?.Reason ?? ScriptPlan.UnknownForm);
        var before = names.ConvertAll(it => catalog.Find(it.From));
        catalog.Apply(statement);
        foreach (var ((name, newName), old) in names.Zip(before))
        {
            var table = name.ToString();
            var now = catalog.Find(newName);
            var isSkipped = old is not null && statement is CreateTable { IfNotExists: true };
            if (Selects(name) != Selects(newName) || ToolCopies.IsCopy(name) || ToolCopies.IsCopy(newName))
                Plan.AddUnknown(line, null, "it changes the selected tables, or is of a schema-change tool");
            else if (isSkipped || !Selects(name))
                Plan.Add(line, table, Cost.Nothing);
            else if (ObstacleOf(statement, old, now) is { } obstacle)
                Plan.AddUnknown(line, table, obstacle);
            else
            {
                // DdlEffects orders a copy of the rows that arrive under a name, or leave it, without events.
                var migration = DdlMigrations.MigrationOf(statement, sql, _context, old, now, Selects);
                var ordersCopy = migration.RemovedRows is not null
                    || (migration.RenamesTable && DdlEffects.PlainlyRenamedBy(statement) is null);

                // Only the presence of a value matters.
                migration = ConstantDefaults.AddTo(migration, statement, _context, now, (_, _) => "");
                Plan.Add(new PlannedChange(line, table) { OrdersCopy = ordersCopy }, migration);
            }
        }
    }

    private static string? ObstacleOf(Statement statement, DeclaredTable? old, DeclaredTable? now)
    {
        if ((statement is CreateTable) != (old is null))
            return old is null ? "the capture does not know the table" : "the table exists already";
        if (old is null && now is null)
            return "the capture does not read this database";
        return (now ?? old) is { IsSequence: true } or { IsVersioned: true } ? ScriptPlan.UnknownForm : now?.Unknown;
    }
}
