// What the first page is made of, in the look of Cloudscape and with its names and props, in so far as they are
// needed: Cloudscape's own weigh more than the rest of that page together, and are loaded with the pages that use them.
export { Alert, Container, Header, SpaceBetween, StatusIndicator } from './box';
export { Button, SegmentedControl } from './button';
export { Icon, Logo, type IconName } from './icon';
export { Menu, type MenuGroup } from './menu';
