using System.CommandLine;
using System.Runtime.CompilerServices;
using System.Text;
using Millrace.Commands;
using Millrace.Commands.Access;
using Millrace.Commands.Answers;
using Millrace.Commands.Background;
using Millrace.Commands.Bench;
using Millrace.Commands.Cdc;
using Millrace.Commands.Clusters;
using Millrace.Commands.Config;
using Millrace.Commands.ConnectApi;
using Millrace.Commands.Doctor;
using Millrace.Commands.Groups;
using Millrace.Commands.Logs;
using Millrace.Commands.Manifests;
using Millrace.Commands.Pipelines;
using Millrace.Commands.Records;
using Millrace.Commands.Restore;
using Millrace.Commands.Security;
using Millrace.Commands.Server;
using Millrace.Commands.Sql;
using Millrace.Commands.Status;
using Millrace.Commands.Subjects;
using Millrace.Commands.Topics;
using Millrace.Commands.Verify;
using Millrace.Commands.Workers;
using Millrace.Configuration;

namespace Millrace;

/// <summary>The entry point of the millrace command line.</summary>
public static class Program
{
    /// <summary>
    /// In a backlog, a capture and each of its readers occupy a thread. With only one thread for each core, a target's
    /// reply would wait for them while the target is idle.
    /// </summary>
    private const int MinPoolThreads = 6;

    /// <summary>Commands share options, and each option has a list of its commands that is not thread-safe.</summary>
    private static readonly Lock Parsing = new();

    public static int Main(string[] arguments)
    {
        if (arguments is [Connect.SqlServer.Driver.DriverHost.Command])
            return RunSqlServerDriver();
        if (OperatingSystem.IsWindows())
            Console.OutputEncoding = new UTF8Encoding(); // The console's code page lacks most characters of rows.
        ThreadPool.SetMinThreads(Math.Max(MinPoolThreads, Environment.ProcessorCount), completionPortThreads: 1);
        if (arguments is ["server", ..] or ["up", UpCommand.HostOption, ..])
            new Thread(Broker.Hosting.Node.Prepare) { IsBackground = true }.Start();
        if (arguments is ["server" or "connect", ..] or ["up", UpCommand.HostOption, ..])
            PrecompiledCode.LoadWithDriver();
        if (arguments is not ["demo", ..]) // it draws a screen, and all names on it are its own
            Terminal.Protect(text => ArgumentSecrets.Redact(text, arguments));
        return Run(arguments, (parsed, configuration) => parsed.Invoke(configuration));
    }

    /// <summary>
    /// Runs a command in the caller's process, beside any others, and returns its exit code. It is for the commands
    /// that are clients: a server, a worker, a connector and the demo keep their log and keys in static fields.
    /// </summary>
    public static Task<int> RunAsync(string[] arguments, Invocation invocation) => Task.Factory.StartNew(
        () =>
        {
            Terminal.Enter(invocation, text => ArgumentSecrets.Redact(text, arguments));
            return Run(arguments,
                (parsed, configuration) => parsed.InvokeAsync(configuration, invocation.Stop).GetAwaiter().GetResult());
        },
        invocation.Stop, TaskCreationOptions.LongRunning, TaskScheduler.Default); // many commands block their thread

    private static int Run(string[] arguments, Func<ParseResult, InvocationConfiguration, int> invoke)
    {
        ParseResult parsed;
        lock (Parsing)
        {
            parsed = Root(arguments.FirstOrDefault())
                .Parse(arguments, new ParserConfiguration { ResponseFileTokenReplacer = null });
        }

        if ((UsageErrors.Describe(parsed, arguments) ?? WhyWrongRelease(arguments)) is { } mistake)
            return Failure.Usage(mistake);

        // Commands that have something to finish watch for SIGINT and SIGTERM themselves; the others just end.
        var invoked = invoke(parsed, new InvocationConfiguration
        {
            ProcessTerminationTimeout = null,
            Output = Terminal.RawOutput, // help and completions, which are many lines in one call
        });
        return parsed.Errors.Count > 0 ? ExitCode.Usage : invoked;
    }

    /// <summary>A server checks the variable together with its other settings.</summary>
    private static string? WhyWrongRelease(string[] arguments)
    {
        try
        {
            if (arguments is not ["server", ..])
                EnvironmentSettings.CommandCompatibility();
            return null;
        }
        catch (UsageException wrong)
        {
            return wrong.Message;
        }
    }

    /// <param name="only">Builds only this command; building all of them would take a tenth of the startup
    /// time.</param>
    internal static RootCommand Root(string? only = null)
    {
        var root = new RootCommand("Millrace: Kafka-compatible event streaming with change data capture built in.");
        if (only is not null && Create(only) is { } named)
            root.Add(named);
        else
            AddAll(root);
        HelpText.Extend(root);
        return root;
    }

    private static void AddAll(RootCommand root)
    {
        foreach (var name in CommandGroup.All.SelectMany(group => group.Names))
            root.Add(Create(name)!);
    }

    /// <summary>A method of its own, so that compiling Main does not load SQL Server's driver.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static int RunSqlServerDriver() => Connect.SqlServer.Driver.DriverHost.Run();

    private static Command? Create(string name) => name switch
    {
        "up" => UpCommand.Create(),
        "down" => DownCommand.Create(),
        "server" => ServerCommand.Create(),
        "demo" => DemoCommand.Create(),
        "playground" => PlaygroundCommand.Create(),
        "stream" => ReplicateCommand.CreateStream(),
        "replicate" => ReplicateCommand.Create(),
        "pipeline" => PipelineCommand.Create(),
        "trace" => TraceCommands.Trace(),
        "erase" => EraseCommand.Create(),
        "inventory" => InventoryCommand.Create(),
        "backup" => BackupCommand.Create(),
        "restore" => RestoreCommand.Create(),
        "plan" => new ManifestCommands().Plan(),
        "apply" => new ManifestCommands().Apply(),
        "export" => new ManifestCommands().Export(),
        "topic" => TopicCommand.Create(),
        "produce" => ProduceCommand.Create(),
        "consume" => ConsumeCommand.Create(),
        "group" => GroupCommand.Create(),
        "config" => ConfigCommand.Create(),
        "acl" => AclCommand.Create(),
        "audit" => AuditCommand.Create(),
        "user" => UserCommand.Create(),
        "quota" => QuotaCommand.Create(),
        "cluster" => ClusterInfo.Create(),
        "transaction" => TransactionCommand.Create(),
        "security" => SecurityCommand.Create(),
        "doctor" => DoctorCommand.Create(),
        "status" => StatusCommand.Create(),
        "verify" => VerifyCommand.Create(Terminal.OpenOutput),
        "cdc" => CdcCommand.Create(),
        "connect" => WorkerCommand.Create(),
        "connector" => ConnectorCommand.Create(),
        "schema" => SchemaCommand.Create(),
        "sql" => SqlCommand.Create(),
        "log" => LogCommand.Create(Terminal.OpenOutput),
        "bench" => BenchCommand.Create(),
        "completion" => CompletionCommand.Create(),
        "version" => VersionCommand.Create(),
        _ => null,
    };
}
