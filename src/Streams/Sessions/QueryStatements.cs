using Millrace.Client.Consuming;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>SELECT and SUBSCRIBE.</summary>
internal sealed class QueryStatements(SessionContext session)
{
    public async Task<SqlResult> SelectAsync(QueryPlan plan, Catalog catalog, CancellationToken cancellation)
    {
        session.Permissions.RequireModels(plan);
        await session.Permissions.RequireAsync(TopicOperation.Read, plan.Inputs, cancellation);
        var checkInputs = session.Health.WatchInputs(plan, catalog, TimeSpan.Zero);
        await session.Health.WarnOfInputsAsync(plan, catalog, cancellation);
        var log = new StatementLog(session.Notice);
        var reads = session.Reads;
        reads?.RequireRepeatable(plan.Inputs.Select(input => input.Topic!));
        var open = reads?.Around(TopicReader.On(session.Router)) ?? TopicReader.On(session.Router);
        return new SqlResult("SELECT", plan.Columns)
        {
            Batches = session.Run(
                token => new BatchQuery(plan, session.Engine.Host, open, Copy(token), log).RunAsync(token)
                    .Select(Checked),
                cancellation),
        };

        // The rows can be of a later epoch than the status that was checked before them.
        SqlBatch Checked(SqlBatch batch)
        {
            checkInputs();
            return batch;
        }

        // A node's copy of a view has only the latest rows, so it cannot repeat a read.
        CopyView? Copy(CancellationToken token) => reads is not null ? null : (view, constants, into) =>
            session.Engine.Replicas.CopyAsync(catalog.Entries[view.Name], view, constants, into, log, token);
    }

    public async Task<SqlResult> SubscribeAsync(
        SubscribeStatement statement, Catalog catalog, BindContext context, CancellationToken cancellation)
    {
        if (statement.Query.OnlyOrdersResult)
            throw SqlException.Unsupported("ORDER BY without LIMIT in a subscription",
                statement.Query.OrderBy[0].Term.At, "Changes arrive in the order of their epochs.");
        var plan = await session.Hidden.PlanAsync(statement.Query, statement.Emit, catalog, context, cancellation);
        session.Permissions.RequireModels(plan);
        if (statement.Envelope == Envelope.Upsert && plan is { Key: null, Root.IsAppendOnly: false })
            throw new SqlException(SqlState.InvalidDefinition, "ENVELOPE UPSERT needs a result that has a key",
                statement.At);
        await session.Permissions.RequireAsync(TopicOperation.Read, plan.Inputs, cancellation);
        var checkInputs = session.Health.WatchInputs(plan, catalog, TimeSpan.FromSeconds(1));
        await session.Health.WarnOfInputsAsync(plan, catalog, cancellation);
        var start = new Positions();
        foreach (var input in plan.Inputs)
            start.Offsets[input.Name] =
                await session.Router.OffsetsAsync(input.Topic!, OffsetSpec.LastStable, cancellation);
        if (statement.AsOf is { } epoch)
        {
            if (start.Offsets.Values.ToList() is not [{ Count: 1 } only])
                throw SqlException.Unsupported("AS OF over anything but one view or one topic of one partition",
                    statement.At);
            only[0] = epoch <= only[0] ? epoch
                : throw new SqlException(SqlState.InvalidParameter, $"epoch {epoch} is after the latest, {only[0]}",
                    statement.At);
        }
        var subscription = new Subscription(
            statement, plan, session.Engine.Host, TopicReader.On(session.Router), new StatementLog(session.Notice))
        {
            CheckInputs = checkInputs,
        };
        var columns = Subscription.ColumnsOf(statement, plan);
        return new SqlResult("SUBSCRIBE", columns)
        {
            Batches = session.Run(token => subscription.RunAsync(start, token), cancellation),
            IsEndless = true,
            CheckInputs = checkInputs,
            Key = plan.Root.IsAppendOnly ? null : plan.Key?.Select(i => i + columns.Count - plan.Columns.Count)
                .ToList(),
        };
    }
}
