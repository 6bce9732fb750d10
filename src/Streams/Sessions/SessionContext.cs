using System.Runtime.CompilerServices;
using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>What the statements of one session share.</summary>
internal sealed class SessionContext(SqlEngine engine, SqlCaller caller) : IDisposable
{
    public SqlEngine Engine => engine;

    public SqlCaller Caller => caller;

    /// <summary>Whether it is that of a <see cref="Rehearsal"/>, and so creates no topic or connector.</summary>
    public bool IsRehearsal { get; init; }

    public string UserName => caller.User ?? "ANONYMOUS";

    /// <inheritdoc cref="SqlSession.Reads"/>
    public RepeatableReads? Reads { get; set; }

    /// <summary>Sends requests as the session's user.</summary>
    public RequestRouter Router { get; } = new(caller.Client ?? engine.Host.ClientOf(caller.User));

    /// <inheritdoc cref="SqlSession.Notice"/>
    public Action<string> Notice { get; set; } = _ => { };

    /// <inheritdoc cref="SqlSession.Inform"/>
    public Action<string> Inform { get => field ?? Notice; set; }

    /// <summary>The zone that the client has set; null if it has set none.</summary>
    public SqlTimeZone? TimeZone { get; set; }

    /// <summary>
    /// Whether a statement fails, instead of warning, if its related views have no common position. Null leaves that
    /// to the defaults of the views that it reads.
    /// </summary>
    public bool? RequiresOneMoment { get; set; }

    /// <summary>The defaults of new views, as the file that is applied names them; null for the server's.</summary>
    public Compatibility? FileDefaults { get; set; }

    public Permissions Permissions => field ??= new Permissions(this);

    public HiddenObjects Hidden => field ??= new HiddenObjects(this);

    public QueryHealth Health => field ??= new QueryHealth(this);

    public CatalogChanges Changes => field ??= new CatalogChanges(this);

    public QueryLifecycle Lifecycle => field ??= new QueryLifecycle(this);

    public SourceWaits Sources => field ??= new SourceWaits(this);

    public SourceReads Moments => field ??= new SourceReads(this);

    public void Dispose()
    {
        Moments.Dispose();
        Router.Dispose();
    }

    public async Task<T> Guard<T>(Func<Task<T>> run, CancellationToken cancellation)
    {
        try
        {
            return await run();
        }
        catch (Exception e) when (e is not SqlException)
        {
            throw Translate(e, cancellation);
        }
    }

    /// <summary>
    /// Counts a query among the running statements while it is enumerated, and translates its errors.
    /// </summary>
    public async IAsyncEnumerable<SqlBatch> Run(Func<CancellationToken, IAsyncEnumerable<SqlBatch>> query,
        [EnumeratorCancellation] CancellationToken cancellation, Action? ended = null)
    {
        Engine.Statements.Acquire(Caller.User);
        try
        {
            await using var batches = query(cancellation).GetAsyncEnumerator(cancellation);
            while (await Guard(() =>
            {
                cancellation.ThrowIfCancellationRequested();
                return batches.MoveNextAsync().AsTask();
            }, cancellation))
                yield return batches.Current;
        }
        finally
        {
            Engine.Statements.Release(Caller.User);
            ended?.Invoke();
        }
    }

    private SqlException Translate(Exception error, CancellationToken cancellation)
    {
        var state = error switch
        {
            OperationCanceledException when cancellation.IsCancellationRequested => SqlState.QueryCanceled,
            ClusterException { Code: ErrorCode.TopicAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed } =>
                SqlState.InsufficientPrivilege,
            ClusterException or IOException or InvalidDataException or ObjectDisposedException => SqlState.IoError,
            OverflowException => SqlState.OutOfRange,
            _ => SqlState.InternalError,
        };
        if (state == SqlState.InternalError)
            Engine.Host.Log.Error($"A SQL statement failed unexpectedly: {error.As("reason")}");
        var message = state == SqlState.QueryCanceled ? "canceling statement due to user request" : error.Message;
        return new SqlException(state, message, cause: error);
    }
}
