namespace Millrace.TestRunner;

internal enum Outcome
{
    Passed,
    Failed,

    /// <summary>Skipped for a reason in tests/expected-skips.txt.</summary>
    Skipped,

    /// <summary>Skipped because this machine lacks a server, a program or a right.</summary>
    Unavailable,
}

/// <summary>The result of a fact or of a theory's row.</summary>
/// <param name="Test">Null for a failure outside any test, such as a crash or a fixture's disposal.</param>
/// <param name="Detail">The failure, the reason for a skip, or the output of a test that passed.</param>
internal sealed record Result(Test? Test, string DisplayName, Outcome Outcome, string Detail = "");
