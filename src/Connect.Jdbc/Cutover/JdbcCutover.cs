using Millrace.Connect.Jdbc.Objects;
using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Connect.Jdbc.Postgres.Cutover;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Suspending;
using Millrace.Connect.Jdbc.Target;
using Millrace.Pipelines.Cutover;

namespace Millrace.Connect.Jdbc.Cutover;

/// <summary>The steps of a relational target, for every pair of products. It owns the session.</summary>
internal sealed class JdbcCutover(Database database, CutoverContext context) : ICutoverSession
{
    public IReadOnlyList<ICutoverStep> Steps { get; } =
    [
        // The columns, indexes and constraints of the tables.
        new TableStep(database, context),
        new UnwrittenTables(database, context),

        // What the tables lose in another product.
        new TranslationStep(database, context),

        // The rows that no log carries.
        new UnloggedRows(database, context),
        new LargeObjects(database, context),
        new OmittedTables(database, context),

        // What the pipeline's login cannot turn off. It is deactivated after the source's own triggers are gone.
        SuspensionOf(database, context),

        // The events and jobs of an old database that the next step leaves on.
        new JobStep(database, context),

        // All other objects.
        new ObjectStep(database, context, new StoredTexts(database, prefix: "")),
        new PostgresServerStep(database, context),
        new PostgresLogins(database, context),
        new ServerObjects(database, context),
        new ReplicaIdentityStep(database, context),

        // The counters.
        new CounterStep(database, context),

        // What later shows that the cutover was a rehearsal.
        new RehearsalStep(database, context),
    ];

    public bool IsLeftToUser(ICutoverStep step, Difference difference) =>
        (!context.Defaults.CutoverRequiresEqualObjects && IsOfProgram(step, difference))
        || (!context.Defaults.CutoverRequiresLogins && step is PostgresLogins && PostgresLogins.IsOfAccess(difference));

    public ValueTask DisposeAsync() => database.DisposeAsync();

    /// <summary>Whether it is of a view, trigger or routine, or of comparisons of text and full-text indexes.</summary>
    private static bool IsOfProgram(ICutoverStep step, Difference difference) => (step, difference.Kind) switch
    {
        (ObjectStep, Kinds.View or Kinds.MaterializedView or Kinds.Rule) => true,
        (ObjectStep, Kinds.Function or Kinds.Procedure or Kinds.Aggregate) => true,
        (ObjectStep, Kinds.Trigger or Kinds.EnabledTrigger or Kinds.Event or Kinds.EnabledEvent) => true,
        (ObjectStep, Kinds.Unseen) or (TranslationStep, Kinds.Collation) => true,
        (TranslationStep, Kinds.Constraint) => difference.IsOfFullTextIndex,
        _ => false,
    };

    private static SuspensionStep SuspensionOf(Database database, CutoverContext context) => new(database,
        context.Tables.Select(table => table.Table.Names).Select(new Writing.Tables(database, _ => { }).NameOf),
        context.Target.Found);
}
