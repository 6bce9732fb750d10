using System.CommandLine;
using System.Text;
using Millrace.Commands.Answers;
using Millrace.Configuration;
using Millrace.Streams.Postgres;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using Npgsql;

namespace Millrace.Commands.Sql;

/// <summary><c>millrace sql</c>: runs statements from its argument, a file, standard input or a prompt.</summary>
internal static class SqlCommand
{
    private static readonly Argument<string?> Statements = new("statements")
    {
        Description = "Statements, separated by semicolons. The default is standard input.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string?> Script = new("--file", "-f")
    {
        Description = "A file of statements. The first error ends it.",
        HelpName = "FILE",
    };

    public static Command Create()
    {
        var output = Answer.Option();
        var command = new DocumentedCommand("sql", "Run streaming SQL on a server that was started with --sql.",
            "millrace sql \"SELECT * FROM spent\"", "millrace sql --file views.sql",
            "millrace sql -o json \"SUBSCRIBE spent\"", "millrace sql") { Statements, Script, output };
        SqlServerConnection.AddTo(command);
        command.Subcommands.Add(SqlExportCommand.Create());
        command.SetAction((arguments, _) => Failure.RunAsync(async () =>
        {
            var (text, path) = (arguments.GetValue(Statements), arguments.GetValue(Script));
            var form = arguments.GetValue(output);
            if (text is not null && path is not null)
                throw new UsageException("Give statements or --file, not both.");
            text ??= path is not (null or "-") || Terminal.IsInputRedirected ? await ReadAsync(path) : null;
            return await RunAsync(arguments,
                sql => text is null ? PromptAsync(sql, form) : ExecuteAsync(sql, text, form, path));
        }));
        return command;
    }

    /// <summary>Connects, does the work, and turns a failure into a message and an exit code.</summary>
    public static Task<int> RunAsync(ParseResult arguments, Func<SqlServerConnection, Task<int>> work) =>
        Failure.RunAsync(async () =>
        {
            try
            {
                await using var sql = await SqlServerConnection.OpenAsync(arguments);
                return await work(sql);
            }
            catch (PostgresException refused)
            {
                return Report(new SqlException(refused.SqlState, refused.MessageText) { Hint = refused.Hint }, "");
            }
            catch (NpgsqlException lost)
            {
                return lost.Message.StartsWith("No password", StringComparison.Ordinal)
                    ? Failure.Lines("The server needs a login. Give --profile or --client-config.", ExitCode.NotAllowed)
                    : Failure.Lines($"{lost.Message}: {lost.GetBaseException().Message}\n"
                        + "Start a server with 'millrace up', or with --sql HOST:PORT and give that address here too.",
                        ExitCode.Unreachable);
            }
        });

    private static async Task<string> ReadAsync(string? path)
    {
        try
        {
            using var reader = new StreamReader(path is null or "-" ? Terminal.OpenInput() : File.OpenRead(path),
                new UTF8Encoding(false, throwOnInvalidBytes: true));
            var text = new char[Limits.TextLength + 1]; // The parser refuses a text that fills it.
            return new string(text, 0, await reader.ReadBlockAsync(text));
        }
        catch (Exception failure) when (failure is IOException or ArgumentException or UnauthorizedAccessException)
        {
            throw new UsageException($"{path ?? "Standard input"}: "
                + (failure is DecoderFallbackException ? "the text is not UTF-8." : failure.Message));
        }
    }

    private static async Task<int> PromptAsync(SqlServerConnection sql, AnswerForm form)
    {
        await Console.Error.WriteLineAsync(@"End a statement with ';'. Ctrl+C cancels it, and \q or Ctrl+D quits.");
        for (var text = ""; ;)
        {
            Console.Write(text == "" ? "millrace=> " : "millrace-> ");
            if (Console.ReadLine() is not { } line || (text == "" && line.Trim(' ', ';') is @"\q" or "quit" or "exit"))
                return ExitCode.Success;
            text += (text == "" ? line.Trim() switch
            {
                @"\d" => "SHOW OBJECTS;",
                ['\\', 'd', ' ', .. var name] => $"DESCRIBE {name};",
                _ => line,
            } : line) + "\n";
            if (!PgCommand.IsComplete(text))
                continue;
            await ExecuteAsync(sql, text.TrimEnd(), form, null);
            text = "";
        }
    }

    /// <summary>Checks the syntax of all statements, and then runs them until one fails or is interrupted.</summary>
    private static async Task<int> ExecuteAsync(SqlServerConnection sql, string text, AnswerForm form, string? path)
    {
        using var stop = new StopSignal();
        var (origin, current) = (path is null ? "" : $"{path}: ", default(Statement));
        try
        {
            foreach (var statement in Parser.Parse(text))
            {
                current = statement;
                await sql.ReadAsync(statement.Text, rows => ShowAsync(statement, rows, form, stop.Token), stop.Token);
            }

            return ExitCode.Success;
        }
        catch (OperationCanceledException)
        {
            return current is SubscribeStatement ? ExitCode.Success : Failure.Lines("Cancelled.", ExitCode.Failure);
        }
        catch (SqlException wrong)
        {
            return Report(wrong, origin);
        }
        catch (PostgresException refused) when (refused.InvariantSeverity == "ERROR")
        {
            var before = (text[..current!.At.Offset]
                + string.Concat(current.Text.EnumerateRunes().Take(refused.Position - 1))).ReplaceLineEndings("\n");
            var at = new Position(
                before.Length, before.AsSpan().Count('\n') + 1, before.Length - before.LastIndexOf('\n'));
            return Report(new SqlException(refused.SqlState, refused.MessageText, at) { Hint = refused.Hint }, origin);
        }
    }

    private static async Task ShowAsync(
        Statement statement, NpgsqlDataReader reader, AnswerForm form, CancellationToken cancellation)
    {
        if (reader.FieldCount > 0)
        {
            await new SqlOutput(form, reader, statement is SubscribeStatement).WriteAsync(cancellation);
            return;
        }

        await reader.CloseAsync();
        var (name, result) = statement switch
        {
            CreateStatement it => (it.Name.Text, "created"),
            DropStatement it => (it.Name.Text, "dropped"),
            CreateSchema it => (it.Name.Text, "created"),
            DropSchema it => (it.Name.Text, "dropped"),
            RenameStatement it => (it.Name.Text, "renamed"),
            AlterView it => (it.Name.Text, "altered"),
            PauseStatement it => (it.Name.Text, it.Pauses ? "paused" : "resumed"),
            InsertStatement it => (it.Target.Text, $"inserted {reader.Rows} into"),
            _ => ("", ""),
        };
        if (statement is InsertStatement)
            new Answer(form, Console.Out).Show(new[] { new { Name = name, Result = "inserted", reader.Rows } },
                table => table.WriteLine($"{result} {name}"));
        else if (name != "")
            new Answer(form, Console.Out).Did(result, name);
    }

    private static int Report(SqlException error, string origin)
    {
        Console.Error.WriteLine(origin + error.Describe());
        return error.State switch
        {
            SqlState.InsufficientPrivilege or ['2', '8', ..] => ExitCode.NotAllowed,
            SqlState.UndefinedTable => ExitCode.NotFound,
            SqlState.DuplicateTable => ExitCode.Exists,
            _ => ExitCode.Failure,
        };
    }
}
