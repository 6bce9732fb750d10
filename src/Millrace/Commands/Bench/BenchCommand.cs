using System.CommandLine;
using Millrace.Bench;
using Millrace.Client;
using Millrace.Configuration;
using Millrace.Connect.Config;

namespace Millrace.Commands.Bench;

/// <summary><c>millrace bench</c>: measures a Kafka cluster and the limits of this machine.</summary>
internal static class BenchCommand
{
    public static Command Create() => new("bench",
        "Measure a Kafka cluster: throughput, latency, CPU and memory, compared with the limits of the machine.")
    {
        ProduceBench.Create(),
        FetchBench.Create(),
        EndToEndBench.Create(),
        LimitsBench.Create(),
        ConnectionsBench.Create(),
        PartitionsBench.Create(),
        StartBench.Create(),
        RecoveryBench.Create(),
        CompareBench.Create(),
    };

    /// <summary>Runs a benchmark, and turns a failure into one line on stderr and an exit code.</summary>
    public static int Run(Func<int> bench)
    {
        if (!OperatingSystem.IsLinux())
            return Failure.Usage("millrace bench needs Linux, whose system calls it measures with. Run it there.");
        try
        {
            return bench();
        }
        catch (Exception wrong) when (wrong is UsageException or ConfigException)
        {
            return Failure.Usage(wrong.Message);
        }
        catch (IOException failure)
        {
            Console.Error.WriteLine(failure.Message);
            return ExitCode.Failure;
        }
        catch (ClusterUnreachableException lost) when (lost.WasSent)
        {
            return Failure.Lines($"{lost.Message}.", ExitCode.Failure);
        }
        catch (ClusterException failure)
        {
            return Failure.Report(failure);
        }
        catch (BenchException failure)
        {
            return Failure.Lines(failure.Message, failure.Kind switch
            {
                BenchFailure.NotFound => ExitCode.NotFound,
                _ => ExitCode.Failure,
            });
        }
    }
}
