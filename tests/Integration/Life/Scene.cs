using System.Collections.Concurrent;
using System.Diagnostics;
using Millrace.Integration.Life.Databases;

namespace Millrace.Integration.Life;

/// <summary>The servers and actors of one seed, and the script of what has happened to them.</summary>
internal sealed class Scene : IAsyncDisposable
{
    private const int MaxNoteLength = 400;

    private readonly ConcurrentQueue<string> _script = new();
    private readonly Stopwatch _age = Stopwatch.StartNew();

    public Scene(History history, LifeOptions options)
    {
        Source = Database.Of(history.Product, Side.Source);
        Target = Database.Of(history.Product, Side.Target);
        Application = new Application(Source, history.Seed, history.HasOddTables && !options.IsReleased);
        Definition.SetsIdentities = Source is PostgresDatabase && Application.Oddities.Count > 0;
        User = new User(Millrace, options.IsReleased, Note) { Fixing = fix => Definition.Follow(fix, Copied) };
        Reader = new TargetReader(Target, () => Copied);
        Views = new LiveViews(this) { JudgesSinks = !history.Has(StepKind.PastDirectory) };
    }

    public Database Source { get; }

    public Database Target { get; }

    public Deployment Millrace { get; } = new();

    public Definition Definition { get; } = new();

    public Application Application { get; }

    public User User { get; }

    public TargetReader Reader { get; }

    public LiveViews Views { get; }

    /// <summary>The pipeline's tables, without the ledger.</summary>
    public IEnumerable<Table> Copied => Application.Tables.Where(table => !Definition.Excluded.Contains(table));

    public string Script => string.Join('\n', _script);

    public TimeSpan Age => _age.Elapsed;

    public void Note(string text) => _script.Enqueue(
        $"{Age.TotalSeconds,6:0.0}  {text[..Math.Min(text.Length, MaxNoteLength)].ReplaceLineEndings(" ")}");

    public void Replicate() => User.Start(["replicate", Source.Url, Target.Url, .. Definition.Options()]);

    public async ValueTask DisposeAsync()
    {
        await Millrace.DisposeAsync();
        Source.Proxy.Redirect(null); // a frozen session may hold a lock that the writer or the reader waits for
        Target.Proxy.Redirect(null);
        await Application.DisposeAsync();
        await Reader.DisposeAsync();
        await Views.DisposeAsync();
        await Source.DisposeAsync();
        await Target.DisposeAsync();
        User.Dispose();
    }
}
