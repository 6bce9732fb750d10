using Millrace.Streams.Syntax;

namespace Millrace.Streams.Sessions;

/// <summary>A statement for the audit log. It has none of the text, which may hold secrets and users' data.</summary>
/// <param name="Action">The kind of statement, such as CREATE MATERIALIZED VIEW.</param>
/// <param name="Name">The object that it names; empty for a query.</param>
/// <param name="ChangesCatalog">Whether it defines, drops or controls an object.</param>
/// <param name="Denial">Why the user may not run it; null if it has succeeded, or a query has started.</param>
public sealed record AuditedStatement(string Action, string Name, bool ChangesCatalog, string? Denial = null)
{
    internal static AuditedStatement Of(Statement statement) => statement switch
    {
        CreateStatement it =>
            new($"CREATE {(it.OrReplace ? "OR REPLACE " : "")}{it.Kind.Keywords()}", $"{it.Name}", true),
        DropStatement it => new($"DROP {it.Kind.Keywords()}{(it.Cascades ? " CASCADE" : "")}", $"{it.Name}", true),
        CreateSchema it => new("CREATE SCHEMA", it.Name.Text, true),
        DropSchema it => new($"DROP SCHEMA{(it.Cascades ? " CASCADE" : "")}", it.Name.Text, true),
        RenameStatement it => new($"ALTER {it.Kind.Keywords()}", $"{it.Name}", true),
        RefreshStatement it => new("REFRESH MATERIALIZED VIEW", $"{it.Name}", false),
        PauseStatement it => new(it.Pauses ? "PAUSE" : "RESUME", $"{it.Name}", true),
        AlterView it => new("ALTER VIEW", $"{it.Name}", true),
        AlterTable it => new("ALTER TABLE", $"{it.Name}", true),
        AlterSource it => new("ALTER SOURCE", $"{it.Name}", true),
        CreateIndex it => new("CREATE INDEX", $"{it.View}", true),
        DropIndex it => new("DROP INDEX", it.Name.Text, true),
        InsertStatement it => new("INSERT", $"{it.Target}", it.IsContinuous),
        ImportViews it => new("IMPORT VIEW", string.Join(", ", it.Views), true),
        VerifyView it => new("VERIFY VIEW", $"{it.Name}", false),
        VerifySource it => new("VERIFY SOURCE", $"{it.Name}", false),
        TestStatement => new("TEST", "", false),
        ExportView it => new("EXPORT VIEW", $"{it.Name}", false),
        DescribeStatement it => new("DESCRIBE", $"{it.Name}", false),
        SubscribeStatement => new("SUBSCRIBE", "", false),
        ExplainStatement => new("EXPLAIN", "", false),
        ShowStatement => new("SHOW", "", false),
        FlushStatement => new("FLUSH", "", false),
        _ => new("SELECT", "", false),
    };
}
