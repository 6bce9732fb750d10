using System.Collections.Concurrent;
using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>The database of a <see cref="StandardKind"/>, for those who copy its tables.</summary>
internal sealed class StandardCopySource(StandardKind kind, ConnectorConfig config, Action<Notice> log)
    : CopySource(kind, config)
{
    private readonly StandardKind _kind = kind;
    private readonly ConcurrentDictionary<ViewActivity, bool> _views = new();

    public override Task<string?> ActivityAsync(CancellationToken cancellation) =>
        Task.FromResult(_views.Keys.Select(view => view.Current).FirstOrDefault(activity => activity is not null));

    protected override async Task<string> IdentifyAsync(CancellationToken cancellation)
    {
        await using var database = await _kind.OpenAsync(_kind.ContextOf(Config), cancellation);
        return await database.IdentityAsync(cancellation);
    }

    protected override async Task<string?> CompareHistoryAsync(LogPosition position, CancellationToken cancellation)
    {
        await using var database = await _kind.OpenAsync(_kind.ContextOf(Config), cancellation);
        var gaps = await database.GapsAsync(new StreamStart(position, null), [], cancellation);
        return gaps.FirstOrDefault(gap => gap.IsRewind)?.Missing;
    }

    protected override async Task<ISourceSnapshot> OpenAsync(
        int readers, CaptureOffset? captured, CancellationToken cancellation)
    {
        var source = new SourceAccess(_kind, _kind.ContextOf(Config, captured, log: log));
        var view = new StandardView(source, readers) { Closed = activity => _views.TryRemove(activity, out _) };
        try
        {
            _views[view.Activity] = true;
            await view.OpenAsync(cancellation);
            return view;
        }
        catch
        {
            await view.DisposeAsync();
            throw;
        }
    }
}
