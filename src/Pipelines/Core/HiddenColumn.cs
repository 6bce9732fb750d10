using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;

namespace Millrace.Pipelines.Core;

/// <summary>The stored form of an item of <see cref="TargetState.Hidden"/>: an option, a space and a column.</summary>
internal static class HiddenColumn
{
    public static string Of(string option, string column) => $"{option} {NameList.Argument(column)}";

    public static CommandOption OptionOf(string stored)
    {
        var parts = stored.Split(' ', 2);
        return new CommandOption(parts[0], parts[1].Trim('"'));
    }
}
