namespace Millrace.Precompiled;

/// <summary>The SDK precompiles no assembly that has no method.</summary>
internal static class Anchor
{
    public static void Hold()
    {
    }
}
