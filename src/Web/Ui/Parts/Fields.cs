using Microsoft.AspNetCore.Components;
using MudBlazor;

namespace Millrace.Web.Ui.Parts;

/// <summary>A text field in the console's style.</summary>
public sealed class TextField<T> : MudTextField<T>
{
    public TextField() => (Variant, Margin) = (Variant.Outlined, Margin.Dense);
}

/// <summary>A numeric field in the console's style. Its value may be empty.</summary>
public sealed class NumberField<T> : MudNumericField<T>
{
    public NumberField() => (Variant, Margin) = (Variant.Outlined, Margin.Dense);
}

/// <summary>A drop-down list in the console's style.</summary>
[CascadingTypeParameter(nameof(T))]
public sealed class Choice<T> : MudSelect<T>
{
    public Choice() => (Variant, Margin) = (Variant.Outlined, Margin.Dense);
}
