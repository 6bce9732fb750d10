using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Ksql;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>Puts the translations of ksqlDB's statements in their place.</summary>
internal sealed class KsqlStatements(SessionContext session)
{
    /// <summary>Returns any other statement as it is.</summary>
    public static Statement Translate(Statement statement, Catalog catalog) =>
        KsqlTranslation.Of(statement, catalog.Context) is { } translation ? Parsed(translation, statement) : statement;

    /// <summary>Returns null for any other statement.</summary>
    /// <exception cref="SqlException">It is invalid, or names a relation that the user may not describe.</exception>
    public Task<KsqlTranslation?> CheckAsync(Statement statement, Catalog catalog, CancellationToken cancellation) =>
        session.Hidden.BindAsync(catalog, catalog.Context, it => KsqlTranslation.Of(statement, it), cancellation);

    /// <summary>The places in a translation mean nothing to the user, so its errors are at the statement's start.
    /// </summary>
    public static SqlException Relocated(SqlException error, Position origin) =>
        new(error.State, error.Message, origin, error) { Hint = error.Hint };

    /// <summary>Also gives the notices, and creates the topic of a declaration that has PARTITIONS.</summary>
    public async Task<Statement> PrepareAsync(Statement statement, Catalog catalog, CancellationToken cancellation)
    {
        if (await CheckAsync(statement, catalog, cancellation) is not { } translation)
            return statement;
        var translated = Parsed(translation, statement);
        translation.Notices.ForEach(session.Notice);
        if (translated is CreateRelation declaration && !catalog.Entries.ContainsKey(declaration.Name.Text)
            && translation.NewTopic is var (topic, partitions, isCompacted)
            && (await session.Router.PartitionsAsync(topic, cancellation)).Count == 0 && IsValid(declaration, catalog))
            await session.Router.CreateTopicAsync(topic, isCompacted, cancellation, partitions);
        return translated;
    }

    /// <summary>A declaration that will be refused must leave no topic. One without columns needs its topic's schema.
    /// </summary>
    private static bool IsValid(CreateRelation declaration, Catalog catalog)
    {
        try
        {
            var entry = new CatalogEntry(declaration.Name.Text, declaration.Kind, declaration.Text, "");
            catalog.Define(declaration, entry);
            return true;
        }
        catch (SqlException)
        {
            return false;
        }
    }

    private static Statement Parsed(KsqlTranslation translation, Statement statement)
    {
        try
        {
            return Parser.Parse(translation.Sql)[0] with { Origin = statement.At };
        }
        catch (SqlException e)
        {
            throw Relocated(e, statement.At);
        }
    }
}
