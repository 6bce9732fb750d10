using System.CommandLine;
using System.Net;
using Millrace.Configuration;

namespace Millrace.Commands.Options;

/// <summary>Options that several commands share.</summary>
internal static class CommonOptions
{
    /// <summary>An option with a fixed set of values; the first is the default.</summary>
    public static Option<string> Among(string name, string alias, string description, params string[] values)
    {
        var option = new Option<string>(name, alias)
        {
            Description = description,
            DefaultValueFactory = _ => values[0],
        };
        option.AcceptOnlyFromAmong(values);
        return option;
    }

    public static Option<IPEndPoint> Address(string name, string description, string defaultAddress) => new(name)
    {
        Description = description,
        HelpName = "HOST:PORT",
        DefaultValueFactory = _ => IPEndPoint.Parse(defaultAddress),
        CustomParser = result =>
        {
            var text = result.Tokens.Count == 1 ? result.Tokens[0].Value : "";
            var address = ListenAddress.Parse(text, out var problem);
            if (address is null)
                result.AddError($"{name} {text}: {problem}, such as {defaultAddress}.");
            return address!;
        },
    };
}
