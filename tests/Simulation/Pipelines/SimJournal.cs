using Millrace.Connect.Journal;

namespace Millrace.Simulation.Pipelines;

/// <summary>The journal of a <see cref="SimSource"/>. Its readers get pieces that end anywhere.</summary>
internal sealed class SimJournal(PipelineWorld world) : IJournal
{
    public Task<JournalPosition?> OriginAsync(CancellationToken cancellation) =>
        Task.FromResult<JournalPosition?>(null);

    public Task<JournalPosition?> EndAsync(CancellationToken cancellation) =>
        world.Call<JournalPosition?>(() => At(world, world.Source.Log.Count - 1));

    public Task<bool> ContainsAsync(JournalPosition position, CancellationToken cancellation) =>
        world.Call(() => position.Offset >= world.JournalStart);

    public Task<string?> StateAtAsync(JournalPosition position, CancellationToken cancellation) =>
        Task.FromResult<string?>(null);

    public IJournalReader ReadAfter(JournalPosition position, JournalContent content) =>
        new Reader(world, (int)position.Offset, content);

    public Task TrimAsync(JournalPosition slowest, CancellationToken cancellation) => throw new NotSupportedException();

    public void Dispose()
    {
    }

    private static JournalPosition At(PipelineWorld world, int index) => new(Guid.Empty, index, $"{index}")
    {
        Era = world.Bug == PipelineBug.RewindIsHidden ? 0 : world.Source.Log[index].Era,
        CurrentAtMs = world.GetUtcNow().ToUnixTimeMilliseconds(),
    };

    private sealed class Reader(PipelineWorld world, int index, JournalContent content) : IJournalReader
    {
        private readonly Queue<JournalEntry> _read = new();

        /// <summary>Claims a backlog after about every other read.</summary>
        public long SeenEnd => _read.Count % 2 == 0 ? index + 1000 : 0;

        public Task<IReadOnlyList<JournalEntry>> ReadAsync(CancellationToken cancellation) => world.Call(Read);

        public void Dispose()
        {
        }

        private IReadOnlyList<JournalEntry> Read()
        {
            if (index < world.JournalStart)
                throw new IOException("trimmed");
            while (index + 1 < world.Source.Log.Count)
            {
                foreach (var entry in world.Source.Log[++index].Entries.Where(IsRead))
                    _read.Enqueue(entry);
                _read.Enqueue(new CommitEntry(At(world, index)));
            }

            return [.. Enumerable.Range(0, Math.Min(_read.Count, world.Below(40))).Select(_ => _read.Dequeue())];
        }

        private bool IsRead(JournalEntry entry) => entry switch
        {
            ChangeEntry { Migration: null } => content != JournalContent.Definitions,
            CopyEntry => content != JournalContent.Definitions || world.Bug != PipelineBug.GapBeforeViewIsMissed,
            _ => true,
        };
    }
}
