using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>The functions that take a JSON path, which is text here.</summary>
public static partial class Functions
{
    private static Overload[] JsonPathFunctions() =>
    [
        OfPath("@?", 2, SqlType.Boolean, PathExists, isSilent: true),
        OfPath("@@", 2, SqlType.Boolean, PathMatches, isSilent: true),
        .. OfPath("jsonb_path_exists", SqlType.Boolean, PathExists),
        .. OfPath("jsonb_path_match", SqlType.Boolean, PathMatches),
        .. OfPath("jsonb_path_query_array", SqlType.Json, run => Jsonb.ArrayOf(run.Items())),
        .. OfPath("jsonb_path_query_first", SqlType.Json, run => run.Items().FirstOrDefault()),
    ];

    private static IEnumerable<Overload> JsonPathSets() =>
        OfPath("jsonb_path_query", SqlType.ArrayOf(SqlType.Json), run => Datum.Of(run.Items().ToArray()));

    /// <summary>The overloads with and without the arguments vars and silent.</summary>
    private static IEnumerable<Overload> OfPath(string name, SqlType result, Func<PathRun, Datum> function) =>
        Enumerable.Range(2, 3).Select(count => OfPath(name, count, result, function, isSilent: false));

    private static Overload OfPath(string name, int count, SqlType result, Func<PathRun, Datum> function, bool isSilent)
    {
        SqlType[] parameters = [SqlType.Json, SqlType.Text, SqlType.Json, SqlType.Boolean];
        return new(name, parameters[..count], result, args =>
        {
            var paths = Remembering(JsonPathParser.Parse);
            return Strict(args, a =>
            {
                var path = paths(a[1]);
                var variables = count < 3 ? Datum.Of("{}"u8)
                    : Jsonb.IsObject(a[2]) ? a[2] : throw Invalid("the argument vars must be an object");
                var scope = new PathScope(a[0], variables, path.IsLax);
                return function(new(path, scope, count > 3 ? a[3].IsTrue : isSilent));
            });
        }, Subject: 0);
    }

    private static Datum PathExists(PathRun run)
    {
        try
        {
            return Datum.Of(JsonPaths.HasItems(run.Path.Items, run.Scope));
        }
        catch (SqlException e) when (run.IsSilent && JsonPaths.IsOfData(e))
        {
            return default;
        }
    }

    private static Datum PathMatches(PathRun run) => run.Items() switch
    {
        [var only] when Jsonb.TypeOf(only) == "boolean" => Datum.Of(only.Bytes[0] == 't'),
        [var only] when Jsonb.IsNull(only) => default,
        _ => run.IsSilent ? default : throw JsonPaths.Failed("a single boolean result is expected"),
    };

    /// <param name="IsSilent">Whether an error in the data only ends the results.</param>
    private sealed record PathRun(JsonPath Path, PathScope Scope, bool IsSilent)
    {
        public List<Datum> Items()
        {
            var items = new List<Datum>();
            try
            {
                foreach (var item in Path.Items(Scope))
                    items.Add(item);
            }
            catch (SqlException e) when (IsSilent && JsonPaths.IsOfData(e))
            {
                // As in PostgreSQL, the items before the error remain.
            }
            return items;
        }
    }
}
