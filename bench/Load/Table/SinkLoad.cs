using Millrace.Integration.Sinks;

namespace Millrace.Load.Table;

/// <summary>A target of <see cref="SinksPart"/>, with its own fastest way to load rows.</summary>
internal abstract class SinkLoad
{
    public abstract string Title { get; }

    /// <summary>The rows of one measurement. A slower target gets fewer.</summary>
    public virtual int Rows => Plan.Rows / 2;

    public abstract Task<SinkTarget> StartTargetAsync();

    /// <summary>
    /// Adds the rows to a place that is like the one that the sink has made for the topic. Returns the time of the
    /// load, without its preparation.
    /// </summary>
    public abstract Task<TimeSpan> BulkLoadAsync(SinkTarget target, string topic, IReadOnlyList<ContractRow> rows);
}
