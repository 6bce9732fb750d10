using System.Text.Json;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Moments;
using Millrace.Streams.Operators;
using Millrace.Streams.State;

namespace Millrace.Streams.Sources;

/// <summary>
/// Puts a filled view in place of what the store and its topic have, with only the difference. That follows from the
/// stored rows if the topic is known to hold exactly those. Otherwise the topic is read. Its calls block.
/// </summary>
internal sealed class ViewSwap(SourceServices services, PlannedView view, CancellationToken cancellation) : IDisposable
{
    private readonly StateStore _state = services.Host.TemporaryStore();

    /// <summary>The topic's records by key; null if the stored rows stand for them.</summary>
    private StateTable? _published;
    private long _offset;
    private bool _keepsRows;

    public string TopicId { get; private set; } = "";

    private Publication Wanted => new(TopicId, ViewResult.Of(view.Relation),
        $"{view.Relation.Encoding} {view.Relation.EmbedsSchemas} {view.Entry.Rules >= CatalogEntry.ExactRules}");

    /// <summary>The note that says how a view's stored rows were published.</summary>
    public static string NoteOf(string id) => $"topic {id}";

    /// <exception cref="Values.SqlException">The view's topic has been deleted.</exception>
    public async Task BeginAsync(Moment moment)
    {
        var stored = moment.Notes.TryGetValue(NoteOf(view.Id), out var json)
            ? JsonSerializer.Deserialize<Publication>(json) : null;

        // A new definition may come with a new topic, which not every broker knows yet.
        var isNew = moment.Relations.GetValueOrDefault(view.Id)?.Entry?.Id != view.Entry.Id;
        var id = isNew ? await services.Server.AwaitTopicAsync(view.Topic, cancellation)
            : $"{(await services.Server.DescribeAsync(view.Topic, cancellation)).TopicId}";
        TopicId = id is not null && (isNew || id == stored?.TopicId) ? id : throw Topics.Deleted(view.Topic);

        // A restore from a backup can leave the topic empty.
        if (stored != Wanted || view.Predecessor is not null
            || !await services.Server.HasRecordsAsync(view.Topic, cancellation))
            _published = _state.Scratch();
    }

    /// <summary>Reads what the topic has got since the last call, if the difference needs that.</summary>
    public async Task ReadTopicAsync()
    {
        if (_published is not { } published)
            return;
        var end = await services.Server.AwaitEndAsync(view.Topic, cancellation);
        await services.Server.ReadAsync(
            view.Topic, _offset, end, (in record) => published.Set(record.Key, record.Value), cancellation);
        _offset = end;
    }

    /// <summary>Collects the difference. No transaction may be open in the topic.</summary>
    /// <param name="stored">The source's last commit.</param>
    /// <param name="filled">Has the view's rows at that commit.</param>
    public void Prepare(Moment stored, Moment filled, Outbox outbox)
    {
        _keepsRows = stored.Relations.GetValueOrDefault(view.Id)?.IsLike(filled.Require(view.Id)) == true;
        foreach (var change in ChangesOf(filled.ChangesSince(_keepsRows ? stored : null, view.Id)))
        {
            if (_published is null)
                outbox.Add(change);
            else
                outbox.AddRow((change.After ?? change.Before)!, change.After is null ? -1 : 1);
        }
        if (_published is not null)
            CompareWithTopic(_published, filled, outbox);
    }

    /// <summary>Makes the store ready for the difference.</summary>
    public void Install(SourceStore store)
    {
        if (!_keepsRows)
            store.Create(view.Id, view.Relation.Columns, PlannedView.KeyOf(view.Relation));
        store.Describe(view.Id, view.Stored);
        store.SetNote(NoteOf(view.Id), JsonSerializer.Serialize(Wanted));
    }

    public void Dispose() => _state.Dispose();

    private void CompareWithTopic(StateTable published, Moment filled, Outbox outbox)
    {
        ReadTopicAsync().GetAwaiter().GetResult();
        foreach (var row in ChangesOf(filled.ChangesSince(null, view.Id)))
        {
            var key = outbox.Encoder.KeyOf(row);
            var value = outbox.Encoder.ValueOf(row);
            if (!published.TryGet(key, out var old) || !old.SequenceEqual(value))
                outbox.AddRecord(key, value);
            published.Delete(key);
        }
        for (var rest = new Cursor(published).Seek([]); rest.MoveNext();)
            outbox.AddRecord(rest.Key, default);
    }

    /// <summary>In a result without a key, each copy of a row is a change with its number.</summary>
    private IEnumerable<Change> ChangesOf(RowChanges rows)
    {
        for (; rows.MoveNext(); cancellation.ThrowIfCancellationRequested())
        {
            if (!view.Relation.HasCopies)
            {
                yield return new Change(rows.Before, rows.After, 0);
                continue;
            }
            for (var copy = rows.CopiesAfter + 1; copy <= rows.CopiesBefore; copy++)
                yield return new Change(rows.Before, null, copy);
            for (var copy = rows.CopiesBefore + 1; copy <= rows.CopiesAfter; copy++)
                yield return new Change(null, rows.After, copy);
        }
    }

    /// <summary>All that decides which records a topic has for some rows.</summary>
    private sealed record Publication(string TopicId, ViewResult Result, string Format);
}
