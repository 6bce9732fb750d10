namespace Millrace.Base.Config;

// The defaults that release 0.6.0 changed.
public sealed partial record Compatibility
{
}
