using Millrace.Bench.Compare;

namespace Millrace.Load.Table;

/// <summary>One side's figures of a workload, over all rounds.</summary>
internal sealed class Results(IEnumerable<Figure> figures)
{
    public const string Rate = "MB/s";
    public const string Cpu = "CPU s/GB";
    public const string ServerCores = "CPU cores";
    public const string ClientCores = "client CPU cores";
    public const string P50 = "p50 ms";
    public const string P99 = "p99 ms";

    private readonly ILookup<string, double> _values = figures.ToLookup(figure => figure.Name, figure => figure.Value);

    public Spread this[string name] => Spread.Of(_values[name]);

    /// <summary>Says whether the client or the broker limits this throughput, and why.</summary>
    /// <param name="nullRate">The MB/s of the same client against the null broker; null if it was not measured.</param>
    /// <param name="cores">The machine's cores.</param>
    public string Limit(double? nullRate, int cores)
    {
        var (client, server) = (this[ClientCores].Median, this[ServerCores].Median);
        var share = this[Rate].Median / nullRate;
        var limit = (share is null ? client >= 0.45 * cores && client > server : share >= 0.8) ? "client"
            : client + server >= 0.85 * cores ? "shared CPU"
            : "broker";
        return FormattableString.Invariant($"{limit}: client {client:0.0} and broker {server:0.0} cores")
            + (share is null ? "" : FormattableString.Invariant($", {share:0.00} of the null broker"));
    }
}
