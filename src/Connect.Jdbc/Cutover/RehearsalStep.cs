using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Target;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Pipelines.Cutover;

namespace Millrace.Connect.Jdbc.Cutover;

/// <summary>Notes at an activation what a <see cref="Rehearsal"/> compares with.</summary>
internal sealed class RehearsalStep(Database database, CutoverContext context) : ICutoverStep
{
    public Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<Difference>>([]);

    public Task ActivateAsync(CancellationToken cancellation) => new Rehearsal(database).StartAsync(
        context.Tables.Select(table => table.Table.Names).Select(new Tables(database, _ => { }).NameOf), cancellation);

    public Task DeactivateAsync(CancellationToken cancellation) => new Rehearsal(database).ForgetAsync(cancellation);
}
