using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Control;

/// <summary>The file from which a user's command has read a URL's password.</summary>
/// <param name="path">Null if there is none.</param>
internal sealed class PasswordFile(DatabaseUrl url, string? path)
{
    private const string NotAllowed = "the server may not read that file. To allow it, set config.providers=file and "
        + "config.providers.file.param.allowed.paths in the server's settings";

    /// <summary>
    /// Puts a reference in the password's place if the server may read the file for the caller, and finds the same
    /// password there. Otherwise it adds a warning.
    /// </summary>
    public Dictionary<string, string> Refer(
        IConnectors connectors, Dictionary<string, string> properties, List<Finding> found)
    {
        if (path is null)
            return properties;
        var key = url.Scheme.PasswordProperties[0];
        var referring = properties.With([new(key, $"${{file:{path}}}")]);
        if (properties.GetValueOrDefault(key) == referring[key])
            return properties;
        var reason = "the connector takes the password only as a part of another property";
        try
        {
            if (url.Scheme.LoginOf(url)[key] == url.Password)
            {
                if (connectors.Preview(referring).Config.Given[key] == url.Password)
                    return referring;
                reason = "the server's file of that name has another password";
            }
        }
        catch (ConfigException refused)
        {
            // The refusal would quote a reference that the user has not written.
            reason = refused.IsOfProviderSettings ? NotAllowed : refused.Remedy;
        }
        found.Add(new Finding("password_stored", $"the password is stored, and {path} is not read again: {reason}",
            "run this command again whenever the password changes")
        { Severity = Severity.Hint });
        return properties;
    }
}
