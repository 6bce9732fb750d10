namespace Millrace.Connect.Addresses;

/// <summary>Reduces all that clients say about TLS to one sslmode. Where they disagree, the safer one counts.</summary>
/// <param name="ofEnabled">The mode that a plain ssl=true means to the string's client.</param>
internal sealed class TlsChoice(string ofEnabled)
{
    public const string Disable = "disable", Prefer = "prefer", Require = "require";
    public const string VerifyCa = "verify-ca", VerifyFull = "verify-full";

    private static readonly List<string?> Ascending = [null, Disable, Prefer, Require, VerifyCa, VerifyFull];

    /// <summary>What applies unless the mode is named.</summary>
    private string? _default;
    private string? _minimum;
    private bool? _trustsAnyServer;

    public static bool IsAtLeast(string? mode, string? other) => Ascending.IndexOf(mode) >= Ascending.IndexOf(other);

    /// <summary>Returns null for a name that no client has.</summary>
    public static string? ModeOf(string name) => ConnectionParameter.Plain(name) switch
    {
        "disable" or "disabled" or "none" => Disable,
        "allow" or "prefer" or "preferred" => Prefer,
        "require" or "required" or "trust" or "noverify" or "skipverify" => Require,
        "verifyca" => VerifyCa,
        "verifyfull" or "verifyidentity" => VerifyFull,
        _ => null,
    };

    /// <summary>Returns false for a parameter that is no switch of TLS, or has an unknown value.</summary>
    public bool TryAdd(ConnectionParameter given)
    {
        var word = ConnectionParameter.Plain(given.Value);
        bool? isOn = word is "true" or "yes" or "1" or "mandatory" ? true
            : word is "false" or "no" or "0" or "optional" ? false : null;
        switch (given.Key, isOn)
        {
            case ("ssl" or "usessl" or "tls" or "encrypt", false) or ("ssldisabled", true):
                _default ??= Disable;
                return true;
            case ("ssl" or "usessl" or "tls" or "encrypt", true):
                _default = given.Key == "tls" ? VerifyFull : ofEnabled;
                return Demand(Require);
            case ("ssl" or "tls", null) when ModeOf(word) is { } mode:
                return Demand(mode);
            case ("requiressl", true):
                return Demand(Require);
            case ("verifyservercertificate" or "sslverifycert", true):
                return Demand(VerifyCa);
            case ("sslverifyidentity" or "sslcheckhostname", true):
            case ("sslaccept" or "ssl", null) when word is "strict" or "rejectunauthorizedtrue":
                return Demand(VerifyFull);
            case ("sslaccept" or "ssl", null) when word is "acceptinvalidcerts" or "rejectunauthorizedfalse":
                return Demand(Require);
            case ("trustservercertificate", not null):
            case ("sslfactory", null) when word == "orgpostgresqlsslnonvalidatingfactory":
                _trustsAnyServer = isOn ?? true;
                return true;
            default:
                return isOn == false && given.Key is "requiressl" or "verifyservercertificate" or "sslverifycert"
                    or "sslverifyidentity" or "sslcheckhostname" or "ssldisabled";
        }
    }

    /// <summary>Returns null if nothing is said.</summary>
    /// <param name="named">The value of sslmode.</param>
    /// <param name="standard">The product's default, if that verifies the server.</param>
    public string? Resolve(string? named, string? standard)
    {
        var implied = _default ?? standard;
        var mode = named ?? (_trustsAnyServer == true && IsAtLeast(implied, Require) ? Require : implied);
        if (!IsAtLeast(mode, _minimum))
            mode = _minimum;
        return mode == Require && _trustsAnyServer == false ? VerifyFull : mode;
    }

    private bool Demand(string mode)
    {
        _minimum = IsAtLeast(_minimum, mode) ? _minimum : mode;
        return true;
    }
}
