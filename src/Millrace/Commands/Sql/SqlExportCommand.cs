using System.CommandLine;
using Millrace.Streams.Values;

namespace Millrace.Commands.Sql;

/// <summary><c>millrace sql export</c>: prints a view as a script for Flink's SQL client, or as C#.</summary>
internal static class SqlExportCommand
{
    private static readonly Argument<string> View = new("view") { Description = "A materialized view." };

    private static readonly Option<bool> Classes = new("--csharp")
    {
        Description = "Print C# classes for the rows instead. They can also be those of any other view, a table, "
            + "a stream or a whole source.",
    };

    private static readonly Option<string?> Brokers = new("--flink-bootstrap")
    {
        Description = "The brokers as Flink reaches them. The default is the server's advertised address.",
        HelpName = "HOST:PORT",
    };

    private static readonly Option<string?> Registry = new("--flink-registry")
    {
        Description = "The schema registry as Flink reaches it, for inputs in Avro.",
        HelpName = "URL",
    };

    private static readonly Option<string?> Topic = new("--topic")
    {
        Description = "The topic that Flink writes. The default is the view's.",
        HelpName = "TOPIC",
    };

    private static readonly Option<bool> Bounded = new("--bounded")
    {
        Description = "End the job when it has read what the inputs hold at its start.",
    };

    public static Command Create()
    {
        var command = new DocumentedCommand("export",
            "Print a script that computes a view on Apache Flink, or C# classes for its rows.",
            "millrace sql export spent", "millrace sql export spent --topic spent.check --bounded",
            "millrace sql export spent --csharp")
        {
            View, Brokers, Registry, Topic, Bounded, Classes,
        };
        SqlServerConnection.AddTo(command);
        command.SetAction((arguments, _) => SqlCommand.RunAsync(arguments, async sql =>
        {
            var options = new (string Name, string? Value)[]
            {
                ("bootstrap_servers", arguments.GetValue(Brokers)), ("topic", arguments.GetValue(Topic)),
                ("schema_registry_url", arguments.GetValue(Registry)),
                ("bounded", arguments.GetValue(Bounded) ? "true" : "false"),
            }.Where(it => it.Value is not null)
                .Select(it => $"{it.Name} = '{it.Value!.Replace("'", "''", StringComparison.Ordinal)}'");
            var form = arguments.GetValue(Classes) ? "CSHARP" : $"FLINK SQL WITH ({string.Join(", ", options)})";
            var name = SqlType.Quote(arguments.GetValue(View)!);
            await foreach (var row in sql.RowsAsync($"EXPORT VIEW {name} AS {form}"))
                Console.WriteLine(row[0]);
            return ExitCode.Success;
        }));
        return command;
    }
}
